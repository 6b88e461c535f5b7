rule: etcd-operation-immutable
defaults:
  old: {spec: {kind: recover-quorum, etcdRef: {name: orders}, confirm: orders}}
  message: >-
    Changing an operation is refused: it may already be running. Delete it and create a new one. (etcd-operation-immutable)
cases:
- name: a member given up later
  patch: {spec: {without: [orders-1]}}
  expect: deny
- name: a label
  patch: {metadata: {labels: {ticket: a}}}
  expect: allow
