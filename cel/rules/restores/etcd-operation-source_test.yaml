rule: etcd-operation-source
defaults:
  operation: CREATE
  new: {spec: {kind: restore, etcdRef: {name: orders}, confirm: orders, clusterID: c1, restore: {backupRef: {name: hourly}}}}
  allow: [{verb: override, resource: etcds, name: orders}]
  live: {etcd: {status: {conditions: [{type: Quorate, status: 'False'}]}}}
  message: >-
    This restore is refused: spec.restore must select exactly one state. Set either snapshot, or target with one of time, revision and latest. To start from a certain snapshot, set target.baseSnapshot. (etcd-operation-source)
cases:
- name: a snapshot
  patch: {spec: {restore: {snapshot: etcd-20260131T020000Z.snapshot.age}}}
  expect: allow
- name: a time
  patch: {spec: {restore: {target: {time: '2026-01-31T02:30:00Z'}}}}
  expect: allow
- name: a revision with its base
  patch: {spec: {restore: {target: {revision: 48100, baseSnapshot: etcd-20260131T020000Z.snapshot.age}}}}
  expect: allow
- name: the latest state
  patch: {spec: {restore: {target: {latest: true}}}}
  expect: allow
- name: a revision, and latest turned off
  patch: {spec: {restore: {target: {revision: 48100, latest: false}}}}
  expect: allow
- name: neither
  expect: deny
- name: a snapshot and a target
  patch: {spec: {restore: {snapshot: etcd-20260131T020000Z.snapshot.age, target: {latest: true}}}}
  expect: deny
- name: only a base
  patch: {spec: {restore: {target: {baseSnapshot: etcd-20260131T020000Z.snapshot.age}}}}
  expect: deny
- name: only latest, turned off
  patch: {spec: {restore: {target: {latest: false}}}}
  expect: deny
- name: a time and a revision
  patch: {spec: {restore: {target: {time: '2026-01-31T02:30:00Z', revision: 48100}}}}
  expect: deny
- name: all three
  patch: {spec: {restore: {target: {time: '2026-01-31T02:30:00Z', revision: 48100, latest: true}}}}
  expect: deny
