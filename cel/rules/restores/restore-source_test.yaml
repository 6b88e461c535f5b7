rule: restore-source
defaults:
  operation: CREATE
  new: {spec: {kind: etcd-restore, clusterRef: {name: prod}, etcdRestore: {backupRef: {name: nightly}, confirm: prod}}}
  live: {backup: {spec: {clusterRef: {name: prod}}}}
  allow: [{verb: override, resource: talosclusters, name: prod}]
  message: >-
    This restore is refused: spec.etcdRestore must select exactly one state. Set either snapshot, or target with one of time, revision and latest. To start from a certain snapshot, set target.baseSnapshot. (restore-source)
cases:
- name: a snapshot
  patch: {spec: {etcdRestore: {snapshot: etcd-20260131T020000Z.snapshot.age}}}
  expect: allow
- name: a time
  patch: {spec: {etcdRestore: {target: {time: '2026-01-31T02:30:00Z'}}}}
  expect: allow
- name: a revision with its base
  patch: {spec: {etcdRestore: {target: {revision: 48100, baseSnapshot: etcd-20260131T020000Z.snapshot.age}}}}
  expect: allow
- name: the latest state
  patch: {spec: {etcdRestore: {target: {latest: true}}}}
  expect: allow
- name: a revision, and latest turned off
  patch: {spec: {etcdRestore: {target: {revision: 48100, latest: false}}}}
  expect: allow
- name: neither
  expect: deny
- name: a snapshot and a target
  patch: {spec: {etcdRestore: {snapshot: etcd-20260131T020000Z.snapshot.age, target: {latest: true}}}}
  expect: deny
- name: only a base
  patch: {spec: {etcdRestore: {target: {baseSnapshot: etcd-20260131T020000Z.snapshot.age}}}}
  expect: deny
- name: only latest, turned off
  patch: {spec: {etcdRestore: {target: {latest: false}}}}
  expect: deny
- name: a time and a revision
  patch: {spec: {etcdRestore: {target: {time: '2026-01-31T02:30:00Z', revision: 48100}}}}
  expect: deny
- name: all three
  patch: {spec: {etcdRestore: {target: {time: '2026-01-31T02:30:00Z', revision: 48100, latest: true}}}}
  expect: deny
