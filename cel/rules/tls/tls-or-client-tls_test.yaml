rule: tls-or-client-tls
defaults:
  old: {spec: {replicas: 3, etcd: {}}}
  message: >-
    Setting both tls and clientTLS is refused: the client port has one certificate. Use tls to let Quorate issue it, or clientTLS for your
    own.
    To let Quorate issue only the peer certificate, set tls.clients to false. (tls-or-client-tls)
cases:
- {name: both, patch: {spec: {etcd: {tls: {}, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}}, expect: deny}
- {name: issued, patch: {spec: {etcd: {tls: {}}}}, expect: allow}
- {name: own, patch: {spec: {etcd: {insecure: true, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}}, expect: allow}
- name: issued only for peers
  patch: {spec: {etcd: {tls: {clients: false}, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}}
  expect: allow
