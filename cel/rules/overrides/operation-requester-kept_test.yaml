rule: operation-requester-kept
defaults:
  old:
    metadata: {annotations: {quorate.dev/requested-by: bob@example.com}}
    spec: {kind: etcd-restore, clusterRef: {name: prod}, etcdRestore: {backupRef: {name: nightly}, snapshot: etcd-20260131T020000Z.snapshot.age, confirm: prod}}
  message: 'Changing the annotation quorate.dev/requested-by or quorate.dev/resumes is refused: they record who requested the operation and whether it resumes an earlier one. Leave them unchanged. (operation-requester-kept)'
cases:
- name: to one's own name
  patch: {metadata: {annotations: {quorate.dev/requested-by: alice@example.com}}}
  expect: deny
- name: to nobody's name
  patch: {metadata: {annotations: {quorate.dev/requested-by: null}}}
  expect: deny
- name: with all annotations
  patch: {metadata: {annotations: null}}
  expect: deny
- name: given later
  old: {metadata: {annotations: null}}
  patch: {metadata: {annotations: {quorate.dev/requested-by: bob@example.com}}}
  expect: deny
- name: one that was made again passed off as an order
  old: {metadata: {annotations: {quorate.dev/resumes: '7'}}}
  patch: {metadata: {annotations: {quorate.dev/resumes: null}}}
  expect: deny
- name: a note on one that was made again
  old: {metadata: {annotations: {quorate.dev/resumes: '7'}}}
  patch: {metadata: {annotations: {example.com/note: x}}}
  expect: allow
- name: another annotation
  patch: {metadata: {annotations: {example.com/note: x}}}
  expect: allow
- name: by the controller
  controller: true
  fires: false
  patch: {metadata: {annotations: null}}
  expect: allow
