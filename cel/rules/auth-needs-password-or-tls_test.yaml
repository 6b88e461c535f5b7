rule: auth-needs-password-or-tls
defaults:
  new: {spec: {replicas: 3, etcd: {peerPort: 2380}}}
  message: >-
    spec.etcd.auth without rootPasswordSecretRef is refused: this Etcd verifies no client certificates, so nobody could log in as root. Set rootPasswordSecretRef, or set tls and leave clientCertificates at Required. (auth-needs-password-or-tls)
cases:
- {name: neither, patch: {spec: {etcd: {auth: {}}}}, expect: deny}
- {name: a password, patch: {spec: {etcd: {auth: {rootPasswordSecretRef: {name: root}}}}}, expect: allow}
- {name: issued certificates, patch: {spec: {etcd: {auth: {}, tls: {}}}}, expect: allow}
- {name: own certificates, patch: {spec: {etcd: {auth: {}, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}}, expect: allow}
- {name: no authentication, patch: {spec: {etcd: {clientPort: 2000}}}, expect: allow}
- {name: ignored certificates, patch: {spec: {etcd: {auth: {}, tls: {}, clientCertificates: Ignored}}}, expect: deny}
- {name: required certificates, patch: {spec: {etcd: {auth: {}, tls: {}, clientCertificates: Required}}}, expect: allow}
