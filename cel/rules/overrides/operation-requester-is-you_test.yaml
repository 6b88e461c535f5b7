rule: operation-requester-is-you
# covers: C-7
defaults:
  operation: CREATE
  allow: [{verb: override, resource: talosclusters, name: prod}]
  new: {spec: {kind: etcd-restore, clusterRef: {name: prod}, etcdRestore: {backupRef: {name: nightly}, snapshot: etcd-20260131T020000Z.snapshot.age, confirm: prod}}}
  live: {backup: {spec: {clusterRef: {name: prod}}}}
cases:
- name: without a name
  expect: allow
- name: with other annotations alone
  patch: {metadata: {annotations: {example.com/note: x}}}
  expect: allow
- name: in one's own name
  patch: {metadata: {annotations: {quorate.dev/requested-by: alice@example.com}}}
  expect: allow
- name: in somebody else's name
  patch: {metadata: {annotations: {quorate.dev/requested-by: bob@example.com}}}
  expect: deny
  message: 'Requesting an operation on behalf of bob@example.com is refused: you are alice@example.com. Remove the annotation quorate.dev/requested-by, or set it to your own user name. (operation-requester-is-you)'
- name: in nobody's name
  patch: {metadata: {annotations: {quorate.dev/requested-by: ''}}}
  expect: deny
  message: 'Requesting an operation on behalf of  is refused: you are alice@example.com. Remove the annotation quorate.dev/requested-by, or set it to your own user name. (operation-requester-is-you)'
- name: the controller, which creates the operation anew after the rewind
  controller: true
  fires: false
  patch: {metadata: {annotations: {quorate.dev/requested-by: bob@example.com}}}
  expect: allow
