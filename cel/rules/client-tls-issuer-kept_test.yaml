rule: client-tls-issuer-kept
defaults:
  old: {spec: {replicas: 3, etcd: {peerPort: 2380}}, status: {clusterID: cdf818194e3a8c32}}
  message: >-
    Replacing clientTLS with tls is refused: the running members do not trust Quorate's CA, and Quorate could not restart them safely. Turn client TLS off first, and wait for condition Ready. (client-tls-issuer-kept)
cases:
- {name: to issued, old: {spec: {etcd: {clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}}, patch: {spec: {etcd: {clientTLS: null, tls: {peers: false}}}}, expect: deny}
- {name: to own, old: {spec: {etcd: {tls: {peers: false}}}}, patch: {spec: {etcd: {tls: null, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}}, expect: allow}
- {name: issued from none, patch: {spec: {etcd: {tls: {peers: false}}}}, expect: allow}
- {name: own from none, patch: {spec: {etcd: {clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}}, expect: allow}
- {name: issued turned off, old: {spec: {etcd: {tls: {peers: false}}}}, patch: {spec: {etcd: {tls: null}}}, expect: allow}
- {name: own turned off, old: {spec: {etcd: {clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}}, patch: {spec: {etcd: {clientTLS: null}}}, expect: allow}
- {name: before the cluster has formed, old: {spec: {etcd: {clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}, status: {clusterID: null, replicas: 3}}, patch: {spec: {etcd: {clientTLS: null, tls: {}}}}, expect: allow}
- {name: a status sent along changes nothing, raw: true, old: {spec: {etcd: {clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}}, patch: {spec: {etcd: {clientTLS: null, tls: {peers: false}}}, status: null}, expect: deny}
- {name: back to issued, raw: true, old: {spec: {etcd: {clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}, status: {trustedManagedCAs: [client]}}, patch: {spec: {etcd: {clientTLS: null, tls: {peers: false}}}, status: null}, expect: allow}
- {name: to issued from another CA, old: {spec: {etcd: {clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}, status: {trusted: 'client: other-quorate-client-ca (0a0b0c0d)', trustedManagedCAs: [peer]}}, patch: {spec: {etcd: {clientTLS: null, tls: {peers: false}}}}, expect: deny}
- name: own added beside issued
  old: {spec: {etcd: {tls: {peers: false}}}}
  patch: {spec: {etcd: {clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}}
  expect: {verdict: deny, rule: tls-or-client-tls}
  message: >-
    Setting both tls and clientTLS is refused: the client port has one certificate. Use tls to let Quorate issue it, or clientTLS for your own. (tls-or-client-tls)
- name: issued added beside own
  old: {spec: {etcd: {clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}}
  patch: {spec: {etcd: {tls: {peers: false}}}}
  expect: {verdict: deny, rule: tls-or-client-tls}
  message: >-
    Setting both tls and clientTLS is refused: the client port has one certificate. Use tls to let Quorate issue it, or clientTLS for your own. (tls-or-client-tls)
