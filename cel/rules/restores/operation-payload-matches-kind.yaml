id: operation-payload-matches-kind
doc: A TalosOperation must set spec.etcdRestore if its kind is etcd-restore, and must not set it otherwise.
resource: talosoperations
path: spec
expression: |
  (self.kind == 'etcd-restore') == has(self.etcdRestore)
message: >-
  This operation is refused: spec.etcdRestore is required for kind etcd-restore and not allowed for other kinds. Add or remove spec.etcdRestore to match spec.kind. (operation-payload-matches-kind)
reason: FieldValueInvalid
fieldPath: .etcdRestore
layers: [crd, webhook, vap]
binds: everyone
