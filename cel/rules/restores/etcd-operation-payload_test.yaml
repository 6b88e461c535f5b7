rule: etcd-operation-payload
defaults:
  operation: CREATE
  new: {spec: {kind: recover-quorum, etcdRef: {name: orders}, confirm: orders, clusterID: c1}}
  allow: [{verb: override, resource: etcds, name: orders}]
  live: {etcd: {status: {conditions: [{type: Quorate, status: 'False'}]}}}
  message: >-
    This operation is refused: spec.restore is required for kind restore and not allowed for other kinds. Add or remove spec.restore to match spec.kind. (etcd-operation-payload)
cases:
- name: a recovery
  expect: allow
- name: a recovery with a snapshot
  patch: {spec: {restore: {backupRef: {name: hourly}, snapshot: etcd-20260131T020000Z.snapshot.age}}}
  expect: deny
- name: a restore
  patch: {spec: {kind: restore, restore: {backupRef: {name: hourly}, snapshot: etcd-20260131T020000Z.snapshot.age}}}
  expect: allow
- name: a restore without a snapshot
  patch: {spec: {kind: restore}}
  expect: deny
