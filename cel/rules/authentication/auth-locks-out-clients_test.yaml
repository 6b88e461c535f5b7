rule: auth-locks-out-clients
defaults:
  old: {spec: {replicas: 3, etcd: {tls: {}}}}
  expect: allow
  warnings:
  - >-
    Turning on authentication locks out every client that does not log in as a user. To prepare clients first, set auth.disabled to true: Quorate then only writes the Secrets of auth.users. (auth-locks-out-clients)
cases:
- {name: added, patch: {spec: {etcd: {auth: {rootPasswordSecretRef: {name: root}}}}}}
- {name: enabled, old: {spec: {etcd: {auth: {rootPasswordSecretRef: {name: root}, disabled: true}}}}, patch: {spec: {etcd: {auth: {disabled: null}}}}}
- {name: added as disabled, patch: {spec: {etcd: {auth: {rootPasswordSecretRef: {name: root}, disabled: true}}}}, warnings: []}
- {name: already on, old: {spec: {etcd: {auth: {rootPasswordSecretRef: {name: root}}}}}, patch: {spec: {etcd: {clientPort: 2000}}}, warnings: []}
- {name: no authentication, patch: {spec: {etcd: {clientPort: 2000}}}, warnings: []}
