id: statefulset-spec
doc: Only the controller can change the StatefulSet fields that stop pods or delete PVCs.
resource: apps/v1/statefulsets
operations: [UPDATE]
expression: |
  self.spec.replicas == oldSelf.spec.replicas
  && self.spec.?ordinals == oldSelf.spec.?ordinals
  && self.spec.?updateStrategy == oldSelf.spec.?updateStrategy
  && self.spec.?persistentVolumeClaimRetentionPolicy == oldSelf.spec.?persistentVolumeClaimRetentionPolicy
message: >-
  Changing replicas, ordinals, updateStrategy or persistentVolumeClaimRetentionPolicy of an Etcd's StatefulSet is refused: Kubernetes would stop members or delete their PVCs without a quorum check. Change spec.replicas of the Etcd instead. (statefulset-spec)
reason: FieldValueForbidden
fieldPath: .spec
layers: [webhook, vap]
binds: all-but-controller
