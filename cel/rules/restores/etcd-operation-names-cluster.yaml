id: etcd-operation-names-cluster
doc: A new EtcdOperation must set spec.clusterID.
resource: etcdoperations
operations: [CREATE]
# restore-keys-planned already refuses a restore of keys without an ID.
expression: |
  has(self.spec.clusterID) || has(self.spec.restoreKeys)
message: >-
  An operation without spec.clusterID is refused: it would run again whenever a GitOps or backup tool recreates it. If it has already run, delete its manifest, because adding the current ID would run it again. For a new operation, set spec.clusterID to status.clusterID of the Etcd. (etcd-operation-names-cluster)
reason: FieldValueRequired
fieldPath: .spec.clusterID
layers: [webhook, vap]
binds: everyone
