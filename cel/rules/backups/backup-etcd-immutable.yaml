id: backup-etcd-immutable
doc: spec.etcdRef of an EtcdBackup is immutable.
resource: etcdbackups
path: spec
expression: |
  self.etcdRef.name == oldSelf.etcdRef.name
message: >-
  Changing spec.etcdRef of a backup is refused: snapshots of two Etcds would be stored under the same name. Create a separate EtcdBackup for the other Etcd. (backup-etcd-immutable)
reason: FieldValueForbidden
fieldPath: .etcdRef
layers: [crd, webhook, vap]
binds: everyone
