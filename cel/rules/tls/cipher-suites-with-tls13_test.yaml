rule: cipher-suites-with-tls13
defaults:
  old: {spec: {replicas: 3, etcd: {tls: {}}}}
  message: >-
    Setting cipher-suites together with tls-min-version TLS1.3 is refused: etcd would not start, because the suites of TLS 1.3 cannot be chosen. Remove one of the two options. (cipher-suites-with-tls13)
cases:
- name: both
  patch: {spec: {etcd: {options: {cipher-suites: TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls-min-version: TLS1.3}}}}
  expect: deny
- name: at creation
  operation: CREATE
  patch: {spec: {etcd: {options: {cipher-suites: TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls-min-version: TLS1.3}}}}
  expect: deny
- name: TLS 1.2
  patch: {spec: {etcd: {options: {cipher-suites: TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls-min-version: TLS1.2}}}}
  expect: allow
- name: only the version
  patch: {spec: {etcd: {options: {tls-min-version: TLS1.3}}}}
  expect: allow
- name: stored options stay editable
  old: {spec: {etcd: {options: {cipher-suites: TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, tls-min-version: TLS1.3}}}}
  patch: {spec: {replicas: 5}}
  expect: allow
