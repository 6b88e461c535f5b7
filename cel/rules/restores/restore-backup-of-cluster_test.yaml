rule: restore-backup-of-cluster
# covers: C-2
defaults:
  operation: CREATE
  new: {spec: {kind: etcd-restore, clusterRef: {name: prod}, etcdRestore: {backupRef: {name: nightly}, snapshot: etcd-20260131T020000Z.snapshot.age, confirm: prod}}}
  live: {backup: {spec: {clusterRef: {name: prod}}}}
  allow: [{verb: override, resource: talosclusters}]
  message: 'Restoring from backup nightly is refused: there is no TalosEtcdBackup nightly for cluster prod in namespace default. Use a backup whose spec.clusterRef is the cluster to restore. (restore-backup-of-cluster)'
cases:
- name: a backup of this cluster
  expect: allow
- name: a backup of another cluster
  live: {backup: {spec: {clusterRef: {name: test}}}}
  expect: deny
- name: no such backup
  live: {backup: null}
  expect: deny
- name: the controller recreates an operation whose backup the rewind took
  controller: true
  live: {backup: null}
  fires: false
  expect: allow
- name: without a payload it is another rule's business
  patch: {spec: {etcdRestore: null}}
  live: {backup: null}
  expect: {verdict: deny, rule: operation-payload-matches-kind}
  message: 'This operation is refused: spec.etcdRestore is required for kind etcd-restore and not allowed for other kinds. Add or remove spec.etcdRestore to match spec.kind. (operation-payload-matches-kind)'
