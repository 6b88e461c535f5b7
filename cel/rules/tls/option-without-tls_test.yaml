rule: option-without-tls
defaults:
  old: {spec: {replicas: 3, etcd: {insecure: true}}}
  expect: allow
  warnings:
  - >-
    cipher-suites and tls-min-version have no effect, because this Etcd does not use TLS. To let Quorate issue certificates, set spec.etcd.tls to {}. (option-without-tls)
cases:
- name: suites
  patch: {spec: {etcd: {options: {cipher-suites: TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256}}}}
- name: a version
  patch: {spec: {etcd: {options: {tls-min-version: TLS1.3}}}}
- name: issued certificates
  patch: {spec: {etcd: {tls: {}, options: {tls-min-version: TLS1.3}}}}
  warnings: []
- name: certificates of your own
  patch: {spec: {etcd: {clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}, options: {tls-min-version: TLS1.3}}}}
  warnings: []
- name: TLS between members
  patch: {spec: {etcd: {peerTLS: {secretRef: {name: a}}, options: {tls-min-version: TLS1.3}}}}
  warnings: []
- name: another option
  patch: {spec: {etcd: {options: {log-level: warn}}}}
  warnings: []
- name: another change
  old: {spec: {etcd: {options: {tls-min-version: TLS1.3}}}}
  patch: {spec: {replicas: 5}}
  warnings: []
- name: at creation
  operation: CREATE
  patch: {spec: {etcd: {options: {tls-min-version: TLS1.3}}}}
- name: the default TLS
  operation: CREATE
  patch: {spec: {etcd: {insecure: null, options: {tls-min-version: TLS1.3}}}}
  warnings: []
- name: TLS for clients is added at the same time
  patch: {spec: {etcd: {tls: {peers: false}, options: {tls-min-version: TLS1.3}}}}
  warnings: []
