rule: restore-from-source
defaults:
  operation: CREATE
  new: {spec: {replicas: 3, etcd: {restoreFrom: {objectStore: {bucket: backups}, identityRef: {name: key}}}}}
  message: >-
    This restore is refused: spec.etcd.restoreFrom must select exactly one state. Set either snapshot, or target with one of time, revision and latest. To start from a certain snapshot, set target.baseSnapshot. (restore-from-source)
cases:
- name: a snapshot
  patch: {spec: {etcd: {restoreFrom: {snapshot: etcd-20260131T020000Z.snapshot.age}}}}
  expect: allow
- name: a time
  patch: {spec: {etcd: {restoreFrom: {target: {time: '2026-01-31T02:30:00Z'}}}}}
  expect: allow
- name: a revision with its base
  patch: {spec: {etcd: {restoreFrom: {target: {revision: 48100, baseSnapshot: etcd-20260131T020000Z.snapshot.age}}}}}
  expect: allow
- name: the latest state
  patch: {spec: {etcd: {restoreFrom: {target: {latest: true}}}}}
  expect: allow
- name: a revision, and latest turned off
  patch: {spec: {etcd: {restoreFrom: {target: {revision: 48100, latest: false}}}}}
  expect: allow
- name: neither
  expect: deny
- name: a snapshot and a target
  patch: {spec: {etcd: {restoreFrom: {snapshot: etcd-20260131T020000Z.snapshot.age, target: {latest: true}}}}}
  expect: deny
- name: only a base
  patch: {spec: {etcd: {restoreFrom: {target: {baseSnapshot: etcd-20260131T020000Z.snapshot.age}}}}}
  expect: deny
- name: only latest, turned off
  patch: {spec: {etcd: {restoreFrom: {target: {latest: false}}}}}
  expect: deny
- name: a time and a revision
  patch: {spec: {etcd: {restoreFrom: {target: {time: '2026-01-31T02:30:00Z', revision: 48100}}}}}
  expect: deny
- name: all three
  patch: {spec: {etcd: {restoreFrom: {target: {time: '2026-01-31T02:30:00Z', revision: 48100, latest: true}}}}}
  expect: deny
