id: backup-etcd-immutable
doc: A backup stays with its Etcd.
resource: etcdbackups
path: spec
expression: |
  self.etcdRef.name == oldSelf.etcdRef.name
message: >-
  Moving a backup to another Etcd is refused: snapshots of two Etcds would lie side by side under one name. Create an EtcdBackup for the other one. (backup-etcd-immutable)
reason: FieldValueForbidden
fieldPath: .etcdRef
layers: [crd, webhook, vap]
binds: everyone
