id: etcd-operation-payload
doc: An EtcdOperation must set spec.restore if its kind is restore, and must not set it otherwise.
resource: etcdoperations
path: spec
expression: |
  (self.kind == 'restore') == has(self.restore)
message: >-
  This operation is refused: spec.restore is required for kind restore and not allowed for other kinds. Add or remove spec.restore to match spec.kind. (etcd-operation-payload)
reason: FieldValueInvalid
fieldPath: .restore
layers: [crd, webhook, vap]
binds: everyone
