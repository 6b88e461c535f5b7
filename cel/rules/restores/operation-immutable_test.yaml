rule: operation-immutable
# covers: C-1
defaults:
  old: {spec: {kind: etcd-restore, clusterRef: {name: prod}, etcdRestore: {backupRef: {name: nightly}, snapshot: etcd-20260131T020000Z.snapshot.age, confirm: prod}}}
cases:
- name: another snapshot
  patch: {spec: {etcdRestore: {snapshot: etcd-20260131T030000Z.snapshot.age}}}
  expect: deny
  message: 'Changing an operation is refused: it may already be running. Delete it and create a new one. (operation-immutable)'
- name: a reason added later
  patch: {spec: {etcdRestore: {reason: on request}}}
  expect: deny
  message: 'Changing an operation is refused: it may already be running. Delete it and create a new one. (operation-immutable)'
- name: the undo snapshot waived later
  patch: {spec: {etcdRestore: {withoutUndo: true}}}
  expect: deny
  message: 'Changing an operation is refused: it may already be running. Delete it and create a new one. (operation-immutable)'
- name: a store without conditional writes allowed later
  patch: {spec: {etcdRestore: {allowUnconditionalStore: true}}}
  expect: deny
  message: 'Changing an operation is refused: it may already be running. Delete it and create a new one. (operation-immutable)'
- name: the controller is bound too
  controller: true
  patch: {spec: {etcdRestore: {reason: on request}}}
  expect: {verdict: deny, webhook: allow}
  message: 'Changing an operation is refused: it may already be running. Delete it and create a new one. (operation-immutable)'
- name: a label
  patch: {metadata: {labels: {team: storage}}}
  expect: allow
