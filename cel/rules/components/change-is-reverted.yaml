id: change-is-reverted
doc: A harmless change that the controller reverts gets a warning.
resources: [apps/v1/statefulsets, v1/services, policy/v1/poddisruptionbudgets]
operations: [UPDATE, DELETE]
action: warn
expression: |
  !oldSelf.metadata.?ownerReferences.orValue([]).exists(owner, owner.kind == 'Etcd')
  || self.?spec == oldSelf.?spec
message: >-
  An Etcd manages this object, and Quorate restores every field that it sets. For a lasting change, edit spec.pod, spec.etcd or spec.storage of the Etcd. (change-is-reverted)
reason: FieldValueInvalid
fieldPath: .spec
layers: [webhook]
binds: all-but-controller
