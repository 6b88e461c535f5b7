rule: backup-etcd-immutable
defaults:
  old: {spec: {etcdRef: {name: orders}, schedule: '@hourly', identityRef: {name: key}, objectStore: {bucket: backups}}}
  message: >-
    Changing spec.etcdRef of a backup is refused: snapshots of two Etcds would be stored under the same name. Create a separate EtcdBackup for the other Etcd. (backup-etcd-immutable)
cases:
- name: another Etcd
  patch: {spec: {etcdRef: {name: stock}}}
  expect: deny
- name: another schedule
  patch: {spec: {schedule: '@daily'}}
  expect: allow
