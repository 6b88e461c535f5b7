id: backup-place-unique
doc: Two EtcdBackups of one Etcd cannot use the same bucket and prefix.
resource: etcdbackups
operations: [CREATE, UPDATE]
live:
  backups:
    resource: etcdbackups
variables:
- name: place
  expression: |
    [self.spec.objectStore.?endpoint.orValue(''), self.spec.objectStore.bucket, self.spec.objectStore.?prefix.orValue('')]
- name: others
  expression: |
    live.backups.filter(b, b.spec.etcdRef == self.spec.etcdRef
      && [b.spec.objectStore.?endpoint.orValue(''), b.spec.objectStore.bucket, b.spec.objectStore.?prefix.orValue('')] == variables.place)
# A pair from before this rule can still be edited, so the stored backup's place passes.
# An update that leaves the spec alone does not need the webhook.
expression: |
  oldSelf != null && self.spec == oldSelf.spec
  || variables.others == []
  || live.backups.exists(b, b.metadata.name == request.name
    && [b.spec.objectStore.?endpoint.orValue(''), b.spec.objectStore.bucket, b.spec.objectStore.?prefix.orValue('')] == variables.place)
message: >-
  A second backup of this Etcd in the same place is refused. Give this backup its own spec.objectStore.prefix. To keep daily or weekly snapshots, set spec.keep in one backup instead. (backup-place-unique)
messageExpression: |
  'A second backup in the same place is refused: EtcdBackup %s already stores the snapshots of %s there. Give this backup its own spec.objectStore.prefix. To keep daily or weekly snapshots, set spec.keep in one backup instead. (backup-place-unique)'.format([
    variables.others[0].metadata.name, self.spec.etcdRef.name])
reason: FieldValueForbidden
fieldPath: .spec.objectStore
layers: [webhook]
binds: everyone
