id: etcd-operation-confirmed
doc: An EtcdOperation repeats the name of its Etcd.
resource: etcdoperations
path: spec
expression: |
  self.confirm == self.etcdRef.name
message: >-
  An operation without the Etcd's name is refused: confirm must repeat spec.etcdRef.name, since writes may be lost. Set confirm to the Etcd's name. (etcd-operation-confirmed)
reason: FieldValueInvalid
fieldPath: .confirm
layers: [crd, webhook, vap]
binds: everyone
