rule: cipher-suites-lack-http2
defaults:
  old: {spec: {replicas: 3, etcd: {insecure: true, tls: {}}}}
  expect: allow
  warnings:
  - >-
    cipher-suites lacks the suite that HTTP/2 requires, so etcd will not start. Add TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, or TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256 for an RSA certificate. (cipher-suites-lack-http2)
cases:
- name: only AES-256
  patch: {spec: {etcd: {options: {cipher-suites: TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384}}}}
- name: certificates of your own
  old: {spec: {etcd: {clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}, tls: null}}}
  patch: {spec: {etcd: {options: {cipher-suites: TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384}}}}
- name: with the required suite
  patch: {spec: {etcd: {options: {cipher-suites: 'TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256'}}}}
  warnings: []
- name: TLS only between members
  old: {spec: {etcd: {peerTLS: {secretRef: {name: a}}, tls: null}}}
  patch: {spec: {etcd: {options: {cipher-suites: TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384}}}}
  warnings: []
- name: another change
  old: {spec: {etcd: {options: {cipher-suites: TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384}}}}
  patch: {spec: {replicas: 5}}
  warnings: []
- name: no suites
  patch: {spec: {etcd: {options: {log-level: warn}}}}
  warnings: []
- name: certificates of your own are added later
  old: {spec: {etcd: {tls: null, options: {cipher-suites: TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384}}}}
  patch: {spec: {etcd: {clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}}
- name: at creation
  operation: CREATE
  patch: {spec: {etcd: {options: {cipher-suites: TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384}}}}
