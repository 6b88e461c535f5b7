id: etcd-operation-names-cluster
doc: An EtcdOperation that is not bound to a cluster gets a warning.
resource: etcdoperations
operations: [CREATE]
action: warn
expression: |
  has(self.spec.clusterID)
message: >-
  spec.clusterID is not set, so this operation could replace a later cluster if a GitOps or backup tool creates it again. Set it to status.clusterID of the Etcd. (etcd-operation-names-cluster)
reason: FieldValueRequired
fieldPath: .spec.clusterID
layers: [webhook]
binds: everyone
