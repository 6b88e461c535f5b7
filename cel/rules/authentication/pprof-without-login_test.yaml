rule: pprof-without-login
defaults:
  old: {spec: {replicas: 3, etcd: {insecure: true, tls: {}, auth: {rootPasswordSecretRef: {name: root}}}}}
  expect: allow
  warnings:
  - >-
    enable-pprof serves /debug/pprof at the client port, and spec.etcd.auth does not protect that path. Require client certificates, or turn the option off after use. (pprof-without-login)
cases:
- name: no client certificates
  patch: {spec: {etcd: {clientCertificates: Ignored, options: {enable-pprof: 'true'}}}}
- name: no TLS
  old: {spec: {etcd: {tls: null}}}
  patch: {spec: {etcd: {options: {enable-pprof: 'true'}}}}
- name: client certificates
  patch: {spec: {etcd: {options: {enable-pprof: 'true'}}}}
  warnings: []
- name: client certificates of your own
  old: {spec: {etcd: {clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}, tls: null}}}
  patch: {spec: {etcd: {options: {enable-pprof: 'true'}}}}
  warnings: []
- name: no authentication
  old: {spec: {etcd: {auth: null}}}
  patch: {spec: {etcd: {clientCertificates: Ignored, options: {enable-pprof: 'true'}}}}
  warnings: []
- name: disabled authentication
  patch: {spec: {etcd: {auth: {disabled: true}, clientCertificates: Ignored, options: {enable-pprof: 'true'}}}}
  warnings: []
- name: turned off
  patch: {spec: {etcd: {clientCertificates: Ignored, options: {enable-pprof: 'false'}}}}
  warnings: []
- name: another change
  old: {spec: {etcd: {clientCertificates: Ignored, options: {enable-pprof: 'true'}}}}
  patch: {spec: {replicas: 5}}
  warnings: []
- name: at creation
  operation: CREATE
  patch: {spec: {etcd: {clientCertificates: Ignored, options: {enable-pprof: 'true'}}}}
- name: TLS is added
  old: {spec: {etcd: {tls: null, options: {enable-pprof: 'true'}}}}
  patch: {spec: {etcd: {tls: {}}}}
  warnings: []
- name: certificates of your own are added
  old: {spec: {etcd: {tls: null, options: {enable-pprof: 'true'}}}}
  patch: {spec: {etcd: {clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}}
  warnings: []
