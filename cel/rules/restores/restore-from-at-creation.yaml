id: restore-from-at-creation
doc: restoreFrom can be added when the Etcd is created or after its cluster has formed, but in between only while the Etcd waits beside an earlier Etcd's data.
resource: etcds
expression: |
  !self.spec.?etcd.?restoreFrom.hasValue()
  || oldSelf.spec.?etcd.?restoreFrom.hasValue()
  || oldSelf.?status.?clusterID.hasValue()
  || has(oldSelf.status) && has(oldSelf.status.lastErrors) && oldSelf.status.lastErrors.exists(e, e.code == 'ERR_EARLIER_DATA')
message: >-
  Adding restoreFrom while the cluster is forming is refused: its members may already be starting without data. To restore now, delete this Etcd and create it with restoreFrom. For a later rebuild, add the field once status.clusterID is set. (restore-from-at-creation)
reason: FieldValueForbidden
fieldPath: .spec.etcd
layers: [crd, webhook, vap]
binds: everyone
