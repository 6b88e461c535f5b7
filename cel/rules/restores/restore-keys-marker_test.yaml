rule: restore-keys-marker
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
    This operation is refused: kind restore-keys writes to the running cluster, and cannot exclude a member. Remove spec.without. (restore-keys-marker)
cases:
- name: with the marker
  expect: allow
- name: without it
  patch: {spec: {without: null}}
  expect: allow
- name: a member instead
  patch: {spec: {without: [orders-1]}}
  expect: deny
- name: a member too
  patch: {spec: {without: [restore-keys needs a newer Quorate, orders-1]}}
  expect: deny
- name: a recovery
  patch: {spec: {kind: recover-quorum, restoreKeys: null, without: [orders-1]}}
  expect: allow
