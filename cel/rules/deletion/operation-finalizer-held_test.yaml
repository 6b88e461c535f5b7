rule: operation-finalizer-held
# covers: C-30
defaults:
  old:
    metadata: {finalizers: [quorate.dev/etcd-restore]}
    spec: {kind: etcd-restore, clusterRef: {name: prod}, etcdRestore: {backupRef: {name: nightly}, snapshot: etcd-20260131T020000Z.snapshot.age, confirm: prod}}
    status: {phase: Running, etcdRestore: {step: Wiping}}
  patch: {metadata: {finalizers: []}}
  message: 'Removing the finalizer quorate.dev/etcd-restore is refused while the restore is in step Wiping or Recovering: the cluster has no working etcd until the restore finishes. Wait for it to finish, or complete it with quorate restore talos-offline. (operation-finalizer-held)'
cases:
- name: removed while wiping
  expect: deny
- name: removed while recovering
  old: {status: {etcdRestore: {step: Recovering}}}
  expect: deny
- name: the whole list removed
  patch: {metadata: {finalizers: null}}
  expect: deny
- name: exchanged for another
  patch: {metadata: {finalizers: [example.com/other]}}
  expect: deny
- name: a step sent along lifts nothing
  raw: true
  patch: {metadata: {finalizers: []}, status: {etcdRestore: {step: Reconciling}}}
  expect: deny
- name: removed while rejoining
  old: {status: {etcdRestore: {step: Rejoining}}}
  expect: allow
- name: removed before anything began
  old: {status: {etcdRestore: null}}
  expect: allow
- name: removed without status
  old: {status: null}
  expect: allow
- name: another finalizer removed
  old: {metadata: {finalizers: [quorate.dev/etcd-restore, example.com/other]}}
  patch: {metadata: {finalizers: [quorate.dev/etcd-restore]}}
  expect: allow
- name: ours was not there
  old: {metadata: {finalizers: [example.com/other]}}
  expect: allow
- name: none was there
  old: {metadata: {finalizers: null}}
  patch: {metadata: {labels: {team: storage}}}
  expect: allow
- name: removed by the controller
  controller: true
  fires: false
  expect: allow
