id: etcd-operation-payload
doc: Kind restore comes with spec.restore, and nothing else does.
resource: etcdoperations
path: spec
expression: |
  (self.kind == 'restore') == has(self.restore)
message: >-
  A payload of another kind, or none, is refused: spec.restore belongs to kind restore and to no other. Give the operation the payload of its kind. (etcd-operation-payload)
reason: FieldValueInvalid
fieldPath: .restore
layers: [crd, webhook, vap]
binds: everyone
