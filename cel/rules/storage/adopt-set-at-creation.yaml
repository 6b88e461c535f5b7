id: adopt-set-at-creation
doc: spec.storage.adoptClusterID can be set only when the Etcd is created, and cannot be changed to another ID.
resource: etcds
expression: |
  !self.spec.?storage.?adoptClusterID.hasValue()
  || has(oldSelf.spec.storage) && has(oldSelf.spec.storage.adoptClusterID)
    && self.spec.storage.adoptClusterID == oldSelf.spec.storage.adoptClusterID
message: >-
  Setting storage.adoptClusterID on an existing Etcd is refused: the field can be set only at creation. Delete this Etcd, which keeps its PVCs, and recreate it with this ID. (adopt-set-at-creation)
reason: FieldValueForbidden
fieldPath: .spec.storage
layers: [crd, webhook, vap]
binds: everyone
