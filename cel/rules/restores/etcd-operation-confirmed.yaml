id: etcd-operation-confirmed
doc: spec.confirm of an EtcdOperation must match the name of its Etcd.
resource: etcdoperations
path: spec
expression: |
  self.confirm == self.etcdRef.name
message: >-
  An unconfirmed operation is refused: it can lose writes, so spec.confirm must match spec.etcdRef.name. Set spec.confirm to the name of the Etcd. (etcd-operation-confirmed)
reason: FieldValueInvalid
fieldPath: .confirm
layers: [crd, webhook, vap]
binds: everyone
