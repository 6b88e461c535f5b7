rule: etcd-name
defaults:
  new: {spec: {replicas: 1}}
cases:
- name: a name
  patch: {metadata: {name: orders-2}}
  expect: allow
- name: one letter
  patch: {metadata: {name: m}}
  expect: allow
- name: the longest name
  patch: {metadata: {name: an-etcd-whose-name-is-fifty-two-characters-long-1234}}
  expect: allow
- name: one character more
  patch: {metadata: {name: an-etcd-whose-name-is-fifty-two-characters-long-12345}}
  expect: deny
  message: 'The name an-etcd-whose-name-is-fifty-two-characters-long-12345 (53 characters) is refused: Kubernetes could not create the pods of this Etcd. Use at most 52 lowercase letters, digits and dashes, starting with a letter. (etcd-name)'
- name: a dot
  patch: {metadata: {name: orders.example}}
  expect: deny
  message: 'The name orders.example is refused: Kubernetes could not create the pods of this Etcd. Use at most 52 lowercase letters, digits and dashes, starting with a letter. (etcd-name)'
- name: a digit first
  patch: {metadata: {name: 2-orders}}
  expect: deny
  message: 'The name 2-orders is refused: Kubernetes could not create the pods of this Etcd. Use at most 52 lowercase letters, digits and dashes, starting with a letter. (etcd-name)'
- name: one that exists stays editable
  operation: UPDATE
  old: {metadata: {name: 2-orders}, spec: {replicas: 1}}
  new: {metadata: {name: 2-orders}}
  patch: {spec: {replicas: 3}}
  fires: false
  expect: allow
- name: one that exists can be deleted
  operation: DELETE
  old: {metadata: {name: 2-orders}, spec: {replicas: 1}}
  new: null
  fires: false
  expect: allow
