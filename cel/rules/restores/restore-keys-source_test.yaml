rule: restore-keys-source
defaults:
  operation: CREATE
  new:
    spec:
      kind: restore-keys
      etcdRef: {name: orders}
      confirm: orders
      clusterID: c1
      without: [restore-keys needs a newer Quorate]
      restoreKeys: {prefix: /orders/, target: {revision: 7}, plannedRevision: 9}
  allow: [{verb: override, resource: etcds, name: orders}]
  live: {etcd: {status: {conditions: [{type: Quorate, status: 'False'}]}}}
  message: >-
    This source of keys is refused: it is incomplete or ambiguous. Set backupRef with either snapshot or a target that has one of time, revision and latest, or set only target.revision to read from the running cluster. (restore-keys-source)
cases:
- name: a revision of the running cluster
  expect: allow
- name: a snapshot
  patch: {spec: {restoreKeys: {target: null, backupRef: {name: hourly}, snapshot: etcd-20260131T020000Z.snapshot.age}}}
  expect: allow
- name: a snapshot without its backup
  patch: {spec: {restoreKeys: {target: null, snapshot: etcd-20260131T020000Z.snapshot.age}}}
  expect: deny
- name: only a backup
  patch: {spec: {restoreKeys: {target: null, backupRef: {name: hourly}}}}
  expect: deny
- name: a snapshot and a target
  patch: {spec: {restoreKeys: {backupRef: {name: hourly}, snapshot: etcd-20260131T020000Z.snapshot.age}}}
  expect: deny
- name: a revision in a snapshot
  patch: {spec: {restoreKeys: {backupRef: {name: hourly}, target: {baseSnapshot: etcd-20260131T020000Z.snapshot.age}}}}
  expect: allow
- name: a base snapshot without its backup
  patch: {spec: {restoreKeys: {target: {baseSnapshot: etcd-20260131T020000Z.snapshot.age}}}}
  expect: deny
- name: a time
  patch: {spec: {restoreKeys: {backupRef: {name: hourly}, target: {revision: null, time: '2026-01-31T02:00:00Z'}}}}
  expect: allow
- name: a time without a backup
  patch: {spec: {restoreKeys: {target: {revision: null, time: '2026-01-31T02:00:00Z'}}}}
  expect: deny
- name: a time and a revision
  patch: {spec: {restoreKeys: {backupRef: {name: hourly}, target: {time: '2026-01-31T02:00:00Z'}}}}
  expect: deny
- name: the latest state
  patch: {spec: {restoreKeys: {backupRef: {name: hourly}, target: {revision: null, latest: true}}}}
  expect: allow
- name: an empty target
  patch: {spec: {restoreKeys: {backupRef: {name: hourly}, target: {revision: null, latest: false}}}}
  expect: deny
