rule: user-on-old-version
defaults:
  new: {spec: {replicas: 3, etcd: {tls: {}}}}
  expect: allow
  warnings:
  - >-
    This etcd version lets only root read the status of a member, which kube-apiserver and other clients need. Use at least etcd 3.5.32 or 3.6.12. (user-on-old-version)
cases:
- {name: an old version, patch: {spec: {etcd: {version: 3.6.11, auth: {users: [{name: app, login: Certificate, keys: [{prefix: /a/, access: Read}]}]}}}}}
- {name: a fixed version, patch: {spec: {etcd: {version: 3.6.12, auth: {users: [{name: app, login: Certificate, keys: [{prefix: /a/, access: Read}]}]}}}}, warnings: []}
- {name: the default version, patch: {spec: {etcd: {auth: {users: [{name: app, login: Certificate, keys: [{prefix: /a/, access: Read}]}]}}}}, warnings: []}
- {name: no users, patch: {spec: {etcd: {version: 3.6.11}}}, warnings: []}
- {name: unchanged, new: null, old: {spec: {replicas: 3, etcd: {tls: {}, version: 3.6.11, auth: {users: [{name: app, keys: [{prefix: /a/, access: Read}]}]}}}}, patch: {spec: {replicas: 5}}, warnings: []}
- {name: by an update, new: null, old: {spec: {replicas: 3, etcd: {tls: {}, auth: {}}}}, patch: {spec: {etcd: {version: 3.6.11, auth: {users: [{name: app, keys: [{prefix: /a/, access: Read}]}]}}}}}
