rule: restore-keys-payload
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
    This operation is refused: spec.restoreKeys is required for kind restore-keys and not allowed for other kinds. Add or remove spec.restoreKeys to match spec.kind. (restore-keys-payload)
cases:
- name: keys
  expect: allow
- name: no keys
  patch: {spec: {restoreKeys: null}}
  expect: deny
- name: a recovery
  patch: {spec: {kind: recover-quorum, restoreKeys: null, without: null}}
  expect: allow
- name: a recovery with keys
  patch: {spec: {kind: recover-quorum, without: null}}
  expect: deny
