id: change-is-reverted
doc: Warns about a harmless change to an Etcd's StatefulSet, Service or PodDisruptionBudget that the controller will revert.
resources: [apps/v1/statefulsets, v1/services, policy/v1/poddisruptionbudgets]
operations: [UPDATE, DELETE]
action: warn
expression: |
  !oldSelf.metadata.?ownerReferences.orValue([]).exists(owner, owner.kind == 'Etcd')
  || self.?spec == oldSelf.?spec
message: >-
  This object is managed by an Etcd, and Quorate reverts changes to the fields that it sets. To make a permanent change, edit spec.pod, spec.etcd or spec.storage of the Etcd. (change-is-reverted)
reason: FieldValueInvalid
fieldPath: .spec
layers: [webhook]
binds: all-but-controller
