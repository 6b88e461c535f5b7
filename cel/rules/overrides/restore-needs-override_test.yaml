rule: restore-needs-override
# covers: C-6
defaults:
  operation: CREATE
  new: {spec: {kind: etcd-restore, clusterRef: {name: prod}, etcdRestore: {backupRef: {name: nightly}, snapshot: etcd-20260131T020000Z.snapshot.age, confirm: prod}}}
  live: {backup: {spec: {clusterRef: {name: prod}}}}
  message: 'Restoring cluster prod is refused: alice@example.com does not have the verb override on talosclusters.quorate.dev prod. Ask an administrator to grant it, for instance with the ClusterRole quorate-override. (restore-needs-override)'
cases:
- name: by somebody without the verb
  expect: deny
- name: by somebody who holds it
  allow: [{verb: override, resource: talosclusters, name: prod, namespace: default}]
  expect: allow
- name: the verb on another cluster
  allow: [{verb: override, resource: talosclusters, name: test}]
  expect: deny
- name: the verb in another namespace
  allow: [{verb: override, resource: talosclusters, name: prod, namespace: kube-system}]
  expect: deny
- name: the verb on another resource
  allow: [{verb: override, resource: talosoperations, name: prod}]
  expect: deny
- name: the verb in another group
  allow: [{verb: override, resource: talosclusters, name: prod, group: example.com}]
  expect: deny
- name: another verb on the cluster
  allow: [{verb: update, resource: talosclusters, name: prod}]
  expect: deny
- name: a dry run gets the same answer
  dryRun: true
  expect: deny
- name: the controller, which creates the operation anew after the rewind
  controller: true
  fires: false
  expect: allow
- name: another kind is another rule's business
  patch: {spec: {kind: etcd-defrag, etcdRestore: null}}
  expect: {verdict: deny, rule: operation-kind-known}
  message: 'An operation of this kind is refused: this version of Quorate supports only etcd-restore. Set spec.kind to etcd-restore, or upgrade Quorate. (operation-kind-known)'
