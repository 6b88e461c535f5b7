rule: backup-etcd-immutable
defaults:
  old: {spec: {etcdRef: {name: orders}, schedule: '@hourly', identityRef: {name: key}, objectStore: {bucket: backups}}}
  message: >-
    Moving a backup to another Etcd is refused: snapshots of two Etcds would lie side by side under one name. Create an EtcdBackup for the other one. (backup-etcd-immutable)
cases:
- name: another Etcd
  patch: {spec: {etcdRef: {name: stock}}}
  expect: deny
- name: another schedule
  patch: {spec: {schedule: '@daily'}}
  expect: allow
