rule: restore-keys-planned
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
    An operation without a plan is refused: if a GitOps or backup tool recreated it, it would bring back keys that were deleted later. Set spec.clusterID and spec.restoreKeys.plannedRevision, or use quorate restore keys. (restore-keys-planned)
cases:
- name: planned
  expect: allow
- name: no revision
  patch: {spec: {restoreKeys: {plannedRevision: null}}}
  expect: deny
- name: no cluster
  patch: {spec: {clusterID: null}}
  expect: deny
- name: a dry run
  patch: {spec: {restoreKeys: {plannedRevision: null, dryRun: true}}}
  expect: allow
- name: no dry run
  patch: {spec: {restoreKeys: {plannedRevision: null, dryRun: false}}}
  expect: deny
- name: a recovery
  patch: {spec: {kind: recover-quorum, restoreKeys: null, without: null}}
  expect: allow
