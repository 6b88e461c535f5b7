rule: recent-backup
defaults:
  old: {spec: {replicas: 3, etcd: {version: 3.6.16}}}
  now: 2030-01-01T12:00:00Z
  facts: {lastVerifiedBackup: 2030-01-01T10:59:59Z}
  message: This Etcd has no verified backup from the last hour. Create an EtcdBackup, or run quorate backup now if it has one. (recent-backup)
cases:
- name: scale in with an old backup
  patch: {spec: {replicas: 2}}
  expect: deny
- name: kubectl scale without any backup
  subresource: scale
  patch: {spec: {replicas: 2}}
  facts: {lastVerifiedBackup: null}
  expect: deny
- name: scale in with a backup that is one hour old
  patch: {spec: {replicas: 2}}
  facts: {lastVerifiedBackup: 2030-01-01T11:00:00Z}
  expect: allow
- name: scale in with a new backup
  patch: {spec: {replicas: 2}}
  facts: {lastVerifiedBackup: 2030-01-01T11:59:00Z}
  expect: allow
- name: upgrade with an old backup
  patch: {spec: {etcd: {version: 3.7.3}}}
  expect: deny
- name: change the image with an old backup
  patch: {spec: {etcd: {image: "registry.example.com/etcd:v3.7.3"}}}
  expect: deny
- name: scale out
  patch: {spec: {replicas: 5}}
  expect: allow
- name: change a label
  patch: {metadata: {labels: {team: storage}}}
  expect: allow
