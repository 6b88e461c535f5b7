id: restore-backup-of-cluster
doc: A restore must use a TalosEtcdBackup of the cluster that it restores.
resource: talosoperations
operations: [CREATE]
live:
  backup:
    resource: talosetcdbackups
    # A dash names no object: an operation without the payload is another rule's business.
    name: self.?spec.?etcdRestore.?backupRef.?name.orValue('-')
expression: |
  !has(self.spec.etcdRestore)
  || (live.backup != null && live.backup.spec.clusterRef.name == self.spec.clusterRef.name)
message: >-
  Restoring from this backup is refused: there is no TalosEtcdBackup of that name for this cluster. Use a backup whose spec.clusterRef is the cluster to restore. (restore-backup-of-cluster)
messageExpression: |
  'Restoring from backup %s is refused: there is no TalosEtcdBackup %s for cluster %s in namespace %s. Use a backup whose spec.clusterRef is the cluster to restore. (restore-backup-of-cluster)'.format([
    self.spec.etcdRestore.backupRef.name, self.spec.etcdRestore.backupRef.name, self.spec.clusterRef.name, request.namespace])
reason: FieldValueInvalid
fieldPath: .spec.etcdRestore.backupRef
layers: [webhook]
binds: all-but-controller
