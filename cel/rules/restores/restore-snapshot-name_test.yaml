rule: restore-snapshot-name
# covers: C-2
defaults:
  operation: CREATE
  new: {spec: {kind: etcd-restore, clusterRef: {name: prod}, etcdRestore: {backupRef: {name: nightly}, snapshot: etcd-20260131T020000Z.snapshot.age, confirm: prod}}}
  live: {backup: {spec: {clusterRef: {name: prod}}}}
  allow: [{verb: override, resource: talosclusters, name: prod}]
  message: 'This snapshot name is refused: snapshots are named etcd-<time>.snapshot.age, for example etcd-20260131T020000Z.snapshot.age. Use a name from status.snapshots of the TalosEtcdBackup. (restore-snapshot-name)'
cases:
- name: a snapshot's name
  expect: allow
- name: the pinned copy of a restore
  patch: {spec: {etcdRestore: {snapshot: etcd-restore.snapshot.age}}}
  expect: deny
- name: not encrypted
  patch: {spec: {etcdRestore: {snapshot: etcd-20260131T020000Z.snapshot}}}
  expect: deny
- name: a folder before the name
  patch: {spec: {etcdRestore: {snapshot: prod/etcd-20260131T020000Z.snapshot.age}}}
  expect: deny
- name: something behind the name
  patch: {spec: {etcdRestore: {snapshot: etcd-20260131T020000Z.snapshot.age.tmp}}}
  expect: deny
- name: another character for the dot
  patch: {spec: {etcdRestore: {snapshot: etcd-20260131T020000Z-snapshot.age}}}
  expect: deny
- name: a target instead of a snapshot
  patch: {spec: {etcdRestore: {snapshot: null, target: {latest: true}}}}
  expect: allow
- name: without a payload it is another rule's business
  patch: {spec: {etcdRestore: null}}
  expect: {verdict: deny, rule: operation-payload-matches-kind}
  message: 'This operation is refused: spec.etcdRestore is required for kind etcd-restore and not allowed for other kinds. Add or remove spec.etcdRestore to match spec.kind. (operation-payload-matches-kind)'
