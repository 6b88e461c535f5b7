rule: user-prefix-without-slash
defaults:
  new: {spec: {replicas: 3, etcd: {tls: {}}}}
  expect: allow
  warnings:
  - >-
    A prefix in spec.etcd.auth.users does not end with a slash. A prefix such as /shop also grants access to /shop-admin/. (user-prefix-without-slash)
cases:
- {name: no slash, patch: {spec: {etcd: {auth: {users: [{name: app, login: Certificate, keys: [{prefix: /a/, access: Read}]}, {name: shop, keys: [{prefix: /b/, access: Read}, {prefix: /shop, access: Read}]}]}}}}}
- {name: a slash, patch: {spec: {etcd: {auth: {users: [{name: app, login: Certificate, keys: [{prefix: /a/, access: Read}]}]}}}}, warnings: []}
- {name: no users, patch: {spec: {etcd: {auth: {rootPasswordSecretRef: {name: root}}}}}, warnings: []}
- {name: unchanged, new: null, old: {spec: {replicas: 3, etcd: {tls: {}, auth: {users: [{name: app, keys: [{prefix: /a, access: Read}]}]}}}}, patch: {spec: {replicas: 5}}, warnings: []}
- {name: by an update, new: null, old: {spec: {replicas: 3, etcd: {tls: {}, auth: {}}}}, patch: {spec: {etcd: {auth: {users: [{name: app, keys: [{prefix: /a, access: Read}]}]}}}}}
