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
  new: {spec: {etcd: {tls: null, clientTLS: {}, peerTLS: {}}}}
  expect: allow
- name: with the default TLS
  new: {spec: {etcd: null}}
  expect: allow
- name: without TLS
  new: {spec: {etcd: {tls: null, insecure: true}}}
  expect: deny
- name: with issued certificates only for peers
  new: {spec: {etcd: {tls: {clients: false}}}}
  expect: deny
- name: with its own certificates only for peers
  new: {spec: {etcd: {tls: null, peerTLS: {}}}}
  expect: deny
- name: with issued certificates only for clients
  new: {spec: {etcd: {tls: {peers: false}}}}
  expect: deny
- name: with its own certificates only for clients
  new: {spec: {etcd: {tls: null, clientTLS: {}}}}
  expect: deny
- name: with only another Etcd's backup
  live: {backups: [{spec: {etcdRef: {name: billing}}}]}
  expect: deny
- name: label an older Etcd
  old: {spec: {replicas: 3}, status: {peerTLS: Disabled}}
  new: null
  patch: {metadata: {labels: {team: storage}}}
  expect: allow
- name: scale an older Etcd
  old: {metadata: {name: orders}, spec: {replicas: 3}, status: {peerTLS: Disabled}}
  new: null
  patch: {spec: {replicas: 5}}
  expect: deny
- name: in another namespace
  namespaceLabels: {environment: staging}
  new: {spec: {etcd: null}}
  fires: false
  expect: allow
- name: scale an Etcd whose members switch to TLS
  old: {metadata: {name: orders}, spec: {replicas: 3}, status: {peerTLS: Switching}}
  new: null
  patch: {spec: {replicas: 5}}
  expect: allow
- name: scale an Etcd with the default TLS
  old: {metadata: {name: orders}, spec: {replicas: 3}, status: {peerTLS: Enabled}}
  new: null
  patch: {spec: {replicas: 5}}
  expect: allow
- name: a status sent along helps nobody
  raw: true
  old: {metadata: {name: orders}, spec: {replicas: 3}, status: {peerTLS: Disabled}}
  new: null
  patch: {spec: {replicas: 5}, status: null}
  expect: deny
- name: a status sent along harms nobody
  raw: true
  old: {metadata: {name: orders}, spec: {replicas: 3}, status: {peerTLS: Enabled}}
  new: null
  patch: {spec: {replicas: 5}, status: null}
  expect: allow
