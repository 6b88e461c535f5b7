rule: recovery-needs-lost-quorum
defaults:
  operation: CREATE
  new: {spec: {kind: recover-quorum, etcdRef: {name: orders}, confirm: orders, clusterID: c1}}
  allow: [{verb: override, resource: etcds, name: orders}]
  live: {etcd: {status: {conditions: [{type: Quorate, status: 'False'}]}}}
  message: >-
    Recovering quorum is refused: the Etcd has quorum, and replaces lost members automatically. To roll back to a snapshot, use kind restore. (recovery-needs-lost-quorum)
cases:
- name: without a quorum
  live: {etcd: {status: {conditions: [{type: Stalled, status: 'True'}, {type: Quorate, status: 'False'}]}}}
  expect: allow
- name: with a quorum
  live: {etcd: {status: {conditions: [{type: Ready, status: 'False'}, {type: Quorate, status: 'True'}]}}}
  expect: deny
- name: before the first status
  live: {etcd: {spec: {replicas: 3}, status: null}}
  expect: allow
- name: a restore with a quorum
  live: {etcd: {status: {conditions: [{type: Ready, status: 'False'}, {type: Quorate, status: 'True'}]}}}
  patch: {spec: {kind: restore, restore: {backupRef: {name: hourly}, snapshot: etcd-20260131T020000Z.snapshot.age}}}
  expect: allow
- name: a missing Etcd is another rule's business
  live: {etcd: null}
  message: An operation on an Etcd that does not exist is refused. Check the name and the namespace. Recreate a deleted Etcd with spec.storage.adoptClusterID if its PVCs still exist, and otherwise with spec.etcd.restoreFrom and the target latest. (etcd-operation-has-etcd)
  expect: {verdict: deny, rule: etcd-operation-has-etcd}
