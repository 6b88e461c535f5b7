rule: restore-confirm-names-cluster
# covers: C-1
defaults:
  operation: CREATE
  new: {spec: {kind: etcd-restore, clusterRef: {name: prod}, etcdRestore: {backupRef: {name: nightly}, snapshot: etcd-20260131T020000Z.snapshot.age, confirm: prod}}}
  live: {backup: {spec: {clusterRef: {name: prod}}}}
  allow: [{verb: override, resource: talosclusters, name: prod}]
cases:
- name: the name repeated
  expect: allow
- name: another name
  patch: {spec: {etcdRestore: {confirm: test}}}
  expect: deny
  message: 'Restoring with confirm test is refused: the cluster to be restored is prod, and all writes after the snapshot would be lost. Set confirm to prod if that is the right cluster. (restore-confirm-names-cluster)'
- name: the name in capitals
  patch: {spec: {etcdRestore: {confirm: PROD}}}
  expect: deny
  message: 'Restoring with confirm PROD is refused: the cluster to be restored is prod, and all writes after the snapshot would be lost. Set confirm to prod if that is the right cluster. (restore-confirm-names-cluster)'
- name: without a payload it is another rule's business
  patch: {spec: {etcdRestore: null}}
  expect: {verdict: deny, rule: operation-payload-matches-kind}
  message: 'This operation is refused: spec.etcdRestore is required for kind etcd-restore and not allowed for other kinds. Add or remove spec.etcdRestore to match spec.kind. (operation-payload-matches-kind)'
