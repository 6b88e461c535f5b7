rule: auth-without-logins
defaults:
  new: {spec: {replicas: 3, etcd: {tls: {}}}}
  expect: allow
  warnings:
  - &warning >-
    spec.etcd.auth has neither users nor a root password. The certificate in NAME-client-tls names no user, so etcd denies its clients access. Add them to auth.users. (auth-without-logins)
cases:
- {name: neither, patch: {spec: {etcd: {auth: {}}}}}
- {name: an empty list, patch: {spec: {etcd: {auth: {users: []}}}}}
- {name: a user, patch: {spec: {etcd: {auth: {users: [{name: app, login: Certificate, keys: [{prefix: /a/, access: Read}]}]}}}}, warnings: []}
- {name: a password, patch: {spec: {etcd: {auth: {rootPasswordSecretRef: {name: root}}}}}, warnings: []}
- {name: no authentication, patch: {spec: {etcd: {clientPort: 2000}}}, warnings: []}
- {name: unchanged, new: null, old: {spec: {replicas: 3, etcd: {tls: {}, auth: {}}}}, patch: {spec: {replicas: 5}}, warnings: []}
- {name: by an update, new: null, old: {spec: {replicas: 3, etcd: {tls: {}, auth: {rootPasswordSecretRef: {name: root}}}}}, patch: {spec: {etcd: {auth: {rootPasswordSecretRef: null}}}},
  warnings: [*warning, "This change makes the tokens of these users stale: root.
    Restart the clients that do not log in again by themselves, such as older versions of Patroni. (tokens-become-stale)"]}
