id: etcd-operation-names-cluster
doc: Warns when an EtcdOperation does not set spec.clusterID.
resource: etcdoperations
operations: [CREATE]
action: warn
expression: |
  has(self.spec.clusterID)
message: >-
  spec.clusterID is not set, so this operation could overwrite a newer cluster if a GitOps or backup tool recreates it. Set it to status.clusterID of the Etcd. (etcd-operation-names-cluster)
reason: FieldValueRequired
fieldPath: .spec.clusterID
layers: [webhook]
binds: everyone
