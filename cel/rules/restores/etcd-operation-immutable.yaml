id: etcd-operation-immutable
doc: The spec of an EtcdOperation is immutable.
resource: etcdoperations
expression: |
  self.spec == oldSelf.spec
message: >-
  Changing an operation is refused: it may already be running. Delete it and create a new one. (etcd-operation-immutable)
reason: FieldValueForbidden
fieldPath: .spec
layers: [crd, webhook, vap]
binds: everyone
