rule: machine-delete-wants-annotation
# covers: B-1
defaults:
  operation: DELETE
  old: {metadata: {name: w-1}, spec: {clusterRef: {name: prod}, role: worker, endpoint: w-1.example.com, approved: true}}
  live: {cluster: {metadata: {name: prod}, spec: {controlPlane: {count: 3}}}}
  message: 'Deleting machine w-1 is refused: it would drain the node and, on a control plane node, remove its etcd member. To confirm, run kubectl annotate talosmachine w-1 quorate.dev/allow-delete=true and delete again. (machine-delete-wants-annotation)'
cases:
- name: without annotations
  expect: deny
- name: with other annotations
  old: {metadata: {annotations: {example.com/owner: storage}}}
  expect: deny
- name: with another value
  old: {metadata: {annotations: {quorate.dev/allow-delete: 'yes'}}}
  expect: deny
- name: the cluster is gone, as in a namespace that is being deleted
  live: {cluster: null}
  expect: allow
- name: with the annotation
  old: {metadata: {annotations: {quorate.dev/allow-delete: 'true'}}}
  expect: allow
- name: with the annotation after the cluster is gone
  old: {metadata: {annotations: {quorate.dev/allow-delete: 'true'}}}
  live: {cluster: null}
  expect: allow
- name: the cluster itself is being deleted
  live: {cluster: {metadata: {deletionTimestamp: '2026-01-31T02:00:00Z'}}}
  expect: allow
