id: etcd-operation-immutable
doc: An EtcdOperation's spec does not change once it exists.
resource: etcdoperations
expression: |
  self.spec == oldSelf.spec
message: >-
  Changing an operation is refused: it may be running already. Delete it and create a new one. (etcd-operation-immutable)
reason: FieldValueForbidden
fieldPath: .spec
layers: [crd, webhook, vap]
binds: everyone
