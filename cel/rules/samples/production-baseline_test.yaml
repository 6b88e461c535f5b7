rule: production-baseline
defaults:
  namespaceLabels: {environment: production}
  new: {metadata: {name: orders}, spec: {replicas: 3, etcd: {tls: {}}}}
  live:
    backups: [{spec: {etcdRef: {name: billing}}}, {spec: {etcdRef: {name: orders}}}]
  message: A production Etcd needs TLS and a backup. Set spec.etcd.tls, and create an EtcdBackup for this Etcd. (production-baseline)
cases:
- name: with TLS and a backup
  expect: allow
- name: with its own certificates
  new: {spec: {etcd: {tls: null, clientTLS: {}}}}
  expect: allow
- name: without TLS
  new: {spec: {etcd: null}}
  expect: deny
- name: with only another Etcd's backup
  live: {backups: [{spec: {etcdRef: {name: billing}}}]}
  expect: deny
- name: label an older Etcd
  old: {spec: {replicas: 3}}
  new: null
  patch: {metadata: {labels: {team: storage}}}
  expect: allow
- name: scale an older Etcd
  old: {spec: {replicas: 3}}
  new: null
  patch: {spec: {replicas: 5}}
  expect: deny
- name: in another namespace
  namespaceLabels: {environment: staging}
  new: {spec: {etcd: null}}
  fires: false
  expect: allow
