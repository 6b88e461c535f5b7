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
    This operation is refused: a manager that does not know kind restore-keys would run it as a quorum recovery. Set spec.without to ["restore-keys needs a newer Quorate"], which makes such a manager refuse it. (restore-keys-marker)
cases:
- name: with the marker
  expect: allow
- name: without it
  patch: {spec: {without: null}}
  expect: deny
- name: a member instead
  patch: {spec: {without: [orders-1]}}
  expect: deny
- name: a member too
  patch: {spec: {without: [restore-keys needs a newer Quorate, orders-1]}}
  expect: deny
- name: a recovery
  patch: {spec: {kind: recover-quorum, restoreKeys: null, without: null}}
  expect: allow
