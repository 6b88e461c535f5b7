rule: auth-needs-password-or-tls
defaults:
  new: {spec: {replicas: 3, etcd: {peerPort: 2380}}}
  message: >-
    spec.etcd.auth without rootPasswordSecretRef is refused: this Etcd verifies no client certificates, so nobody could log in as root. Set rootPasswordSecretRef, or set tls and leave clientCertificates at Required. (auth-needs-password-or-tls)
cases:
- {name: the default, patch: {spec: {etcd: {auth: {}}}}, expect: allow}
- {name: own certificates only for peers, patch: {spec: {etcd: {auth: {}, peerTLS: {secretRef: {name: peers}}}}}, expect: deny}
- {name: issued certificates only for peers, patch: {spec: {etcd: {auth: {}, tls: {clients: false}}}}, expect: deny}
- name: own for clients
  patch: {spec: {etcd: {auth: {}, tls: {clients: false}, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}}
  expect: allow
- name: a password and no client TLS
  patch: {spec: {etcd: {auth: {rootPasswordSecretRef: {name: root}}, tls: {clients: false}}}}
  expect: allow
- {name: a password, patch: {spec: {etcd: {auth: {rootPasswordSecretRef: {name: root}}}}}, expect: allow}
- {name: issued certificates, patch: {spec: {etcd: {auth: {}, tls: {}}}}, expect: allow}
- name: own certificates
  patch: {spec: {etcd: {auth: {}, insecure: true, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}}
  expect: allow
- {name: no authentication, patch: {spec: {etcd: {insecure: true, tls: {clients: false}}}}, expect: allow}
- {name: ignored certificates, patch: {spec: {etcd: {auth: {}, tls: {}, clientCertificates: Ignored}}}, expect: deny}
- {name: required certificates, patch: {spec: {etcd: {auth: {}, tls: {}, clientCertificates: Required}}}, expect: allow}
