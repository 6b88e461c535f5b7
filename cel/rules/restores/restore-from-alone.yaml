id: restore-from-alone
doc: restoreFrom cannot be combined with adoptClusterID or bootstrapWithExistingCluster.
resource: etcds
path: spec
expression: |
  !self.?etcd.?restoreFrom.hasValue()
  || !has(self.etcd.bootstrapWithExistingCluster) && !self.?storage.?adoptClusterID.hasValue()
message: >-
  Setting restoreFrom together with storage.adoptClusterID or bootstrapWithExistingCluster is refused: an Etcd can get its initial data from only one source. Set only one of these fields. (restore-from-alone)
reason: FieldValueForbidden
fieldPath: .etcd
layers: [crd, webhook, vap]
binds: everyone
