rule: client-certificates-now-required
defaults:
  old: {spec: {replicas: 3, etcd: {tls: {}}}}
  expect: allow
  warnings:
  - >-
    Requiring client certificates locks out every client that has none, even if it has a password. (client-certificates-now-required)
cases:
- {name: required, old: {spec: {etcd: {clientCertificates: Ignored}}}, patch: {spec: {etcd: {clientCertificates: Required}}}}
- {name: still ignored, old: {spec: {etcd: {clientCertificates: Ignored}}}, patch: {spec: {etcd: {clientPort: 2000}}}, warnings: []}
- {name: still required, patch: {spec: {etcd: {clientPort: 2000}}}, warnings: []}
