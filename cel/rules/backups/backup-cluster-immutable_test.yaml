rule: backup-cluster-immutable
defaults:
  old: {spec: {clusterRef: {name: prod}, retention: 14}}
cases:
- name: another cluster
  patch: {spec: {clusterRef: {name: test}}}
  expect: deny
  message: 'Changing spec.clusterRef of a backup is refused: snapshots of two clusters would be stored under the same name. Create a separate TalosEtcdBackup for the other cluster. (backup-cluster-immutable)'
- name: another retention
  patch: {spec: {retention: 30}}
  expect: allow
