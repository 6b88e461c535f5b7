id: restore-from-alone
doc: An Etcd that begins with a snapshot neither adopts volumes nor joins a cluster.
resource: etcds
path: spec
expression: |
  !self.?etcd.?restoreFrom.hasValue()
  || !has(self.etcd.bootstrapWithExistingCluster) && !self.?storage.?adoptClusterID.hasValue()
message: >-
  Setting restoreFrom beside storage.adoptClusterID or bootstrapWithExistingCluster is refused: an Etcd gets its keys from one place. Leave one of them out. (restore-from-alone)
reason: FieldValueForbidden
fieldPath: .etcd
layers: [crd, webhook, vap]
binds: everyone
