rule: cipher-suites-lack-ecdsa
defaults:
  old: {spec: {replicas: 3, etcd: {insecure: true, tls: {}}}}
  expect: allow
  warnings:
  - >-
    cipher-suites has no ECDSA suite, but spec.etcd.tls issues ECDSA certificates, so no client can connect with TLS 1.2. Add TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256. (cipher-suites-lack-ecdsa)
cases:
- name: only RSA
  patch: {spec: {etcd: {options: {cipher-suites: TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256}}}}
- name: at creation
  operation: CREATE
  patch: {spec: {etcd: {options: {cipher-suites: TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256}}}}
- name: TLS is turned on later
  old: {spec: {etcd: {tls: null, options: {cipher-suites: TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256}}}}
  patch: {spec: {etcd: {tls: {}}}}
- name: both kinds
  patch: {spec: {etcd: {options: {cipher-suites: 'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256'}}}}
  warnings: []
- name: only ECDSA
  patch: {spec: {etcd: {options: {cipher-suites: TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256}}}}
  warnings: []
- name: certificates of your own
  old: {spec: {etcd: {clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}, tls: null}}}
  patch: {spec: {etcd: {options: {cipher-suites: TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256}}}}
  warnings: []
- name: no suites
  patch: {spec: {etcd: {options: {log-level: warn}}}}
  warnings: []
- name: another change
  old: {spec: {etcd: {options: {cipher-suites: TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256}}}}
  patch: {spec: {replicas: 5}}
  warnings: []
- name: certificates of your own at creation
  operation: CREATE
  patch:
    spec:
      etcd:
        insecure: null
        tls: null
        clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}
        options: {cipher-suites: TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256}
  old: {spec: {storage: {adoptClusterID: cdf818194e3a8c32}}}
  warnings: []
