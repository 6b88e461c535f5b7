rule: no-tls
defaults:
  new: {spec: {replicas: 1}}
  expect: allow
  warnings:
  - >-
    This Etcd does not encrypt its traffic. To let Quorate issue certificates, set spec.etcd.tls to {}. TLS between members cannot be added later. (no-tls)
cases:
- {name: plain, patch: {spec: {replicas: 3}}}
- {name: issued, patch: {spec: {etcd: {tls: {}}}}, warnings: []}
- {name: own, patch: {spec: {etcd: {clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}}, warnings: []}
