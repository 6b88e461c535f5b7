id: etcd-operation-has-etcd
doc: An EtcdOperation must refer to an existing Etcd.
resource: etcdoperations
operations: [CREATE]
live:
  etcd:
    resource: etcds
    name: self.spec.etcdRef.name
expression: |
  live.etcd != null
message: >-
  An operation on an Etcd that does not exist is refused. Check the name and the namespace. Recreate a deleted Etcd with spec.storage.adoptClusterID if its PVCs still exist, and otherwise with spec.etcd.restoreFrom and the target latest. (etcd-operation-has-etcd)
reason: FieldValueForbidden
fieldPath: .spec.etcdRef
layers: [webhook]
binds: everyone
