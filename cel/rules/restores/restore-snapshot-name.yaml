id: restore-snapshot-name
doc: spec.etcdRestore.snapshot must be a name of the form etcd-<time>.snapshot.age.
resource: talosoperations
path: spec
expression: |
  !self.?etcdRestore.?snapshot.hasValue() || self.etcdRestore.snapshot.matches('^etcd-[0-9]{8}T[0-9]{6}Z[.]snapshot[.]age$')
message: >-
  This snapshot name is refused: snapshots are named etcd-<time>.snapshot.age, for example etcd-20260131T020000Z.snapshot.age. Use a name from status.snapshots of the TalosEtcdBackup. (restore-snapshot-name)
reason: FieldValueInvalid
fieldPath: .etcdRestore.snapshot
layers: [crd, webhook, vap]
binds: everyone
