rule: etcd-operation-has-etcd
defaults:
  operation: CREATE
  new: {spec: {kind: recover-quorum, etcdRef: {name: orders}, confirm: orders, clusterID: c1}}
  allow: [{verb: override, resource: etcds, name: orders}]
  live: {etcd: {status: {conditions: [{type: Quorate, status: 'False'}]}}}
  message: >-
    An operation on an Etcd that does not exist is refused. Check the name and the namespace. Recreate a deleted Etcd with spec.storage.adoptClusterID if its PVCs still exist, and otherwise with spec.etcd.restoreFrom and the target latest. (etcd-operation-has-etcd)
cases:
- name: it exists
  expect: allow
- name: it does not
  live: {etcd: null}
  expect: deny
