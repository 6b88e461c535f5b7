rule: etcd-operation-names-cluster
defaults:
  new: {spec: {kind: recover-quorum, etcdRef: {name: orders}, confirm: orders}}
  allow: [{verb: override, resource: etcds, name: orders}]
  live: {etcd: {status: {conditions: [{type: Quorate, status: 'False'}]}}}
cases:
- name: without an ID
  expect: deny
  message: >-
    An operation without spec.clusterID is refused: it would run again whenever a GitOps or backup tool recreates it. If it has already run, delete its manifest, because adding the current ID would run it again. For a new operation, set spec.clusterID to status.clusterID of the Etcd. (etcd-operation-names-cluster)
- name: a stored operation without an ID
  old: {spec: {kind: recover-quorum, etcdRef: {name: orders}, confirm: orders}}
  new: {metadata: {labels: {team: shop}}}
  fires: false
  expect: allow
- name: with an ID
  new: {spec: {clusterID: c1}}
  expect: allow
- name: a restore of keys
  new:
    spec:
      kind: restore-keys
      without: [restore-keys needs a newer Quorate]
      restoreKeys: {prefix: /orders/, target: {revision: 7}, plannedRevision: 9}
  expect: {verdict: deny, rule: restore-keys-planned}
