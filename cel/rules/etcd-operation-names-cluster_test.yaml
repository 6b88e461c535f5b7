rule: etcd-operation-names-cluster
defaults:
  new: {spec: {kind: recover-quorum, etcdRef: {name: orders}, confirm: orders}}
  allow: [{verb: override, resource: etcds, name: orders}]
  live: {etcd: {status: {conditions: [{type: Quorate, status: 'False'}]}}}
  expect: allow
cases:
- name: without an ID
  warnings:
  - >-
    spec.clusterID is not set, so this operation could overwrite a newer cluster if a GitOps or backup tool recreates it. Set it to status.clusterID of the Etcd. (etcd-operation-names-cluster)
- name: with an ID
  new: {spec: {clusterID: c1}}
  warnings: []
