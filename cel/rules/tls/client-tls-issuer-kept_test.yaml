rule: client-tls-issuer-kept
defaults:
  old: {spec: {replicas: 3}}
  message: >-
    Replacing clientTLS with tls is refused: the running members do not trust Quorate's CA, and Quorate could not restart them safely. Turn
    client TLS off first, and wait for condition Ready. (client-tls-issuer-kept)
cases:
- name: to issued
  old:
    spec: {etcd: {insecure: true, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {etcd: {clientTLS: null, tls: {peers: false}}}}
  expect: deny
- name: to the default
  old:
    spec: {etcd: {clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}, tls: {clients: false}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {clientTLS: null, tls: null}}}
  expect: deny
- name: to the default while the members switch
  old:
    spec: {etcd: {clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}, tls: {clients: false}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Switching}
  patch: {spec: {etcd: {clientTLS: null, tls: null}}}
  expect: deny
- name: only the peer CA is trusted
  old:
    spec: {etcd: {insecure: true, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled, trustedManagedCAs: [peer]}
  patch: {spec: {etcd: {clientTLS: null, tls: {peers: false}}}}
  expect: deny
- name: back to issued
  old:
    spec: {etcd: {insecure: true, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled, trustedManagedCAs: [client]}
  patch: {spec: {etcd: {clientTLS: null, tls: {peers: false}}}}
  expect: allow
- name: to own
  old:
    spec: {etcd: {insecure: true, tls: {peers: false}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {etcd: {tls: null, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}}
  expect: allow
- name: issued from none
  old:
    spec: {etcd: {insecure: true}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {etcd: {tls: {peers: false}}}}
  expect: allow
- name: own certificates stay
  old:
    spec: {etcd: {clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}, tls: {clients: false}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {tls: null, peerTLS: {secretRef: {name: peers}}}}}
  expect: allow
- name: turned off
  old:
    spec: {etcd: {insecure: true, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {etcd: {clientTLS: null}}}
  expect: allow
- name: turned off in an earlier release
  old:
    spec: {etcd: {insecure: true, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}
    status: {clusterID: cdf818194e3a8c32}
  patch: {spec: {etcd: {clientTLS: null}}}
  expect: allow
- name: turned off beside own peer certificates
  old:
    spec: {etcd: {insecure: true, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}, peerTLS: {secretRef: {name: peers}}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {clientTLS: null}}}
  expect: allow
- name: turned off beside issued peer certificates
  old:
    spec: {etcd: {insecure: true, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}, tls: {clients: false}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {clientTLS: null}}}
  expect: allow
- name: before the cluster has formed
  old:
    spec: {etcd: {insecure: true, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}
    status: {peerTLS: Disabled}
  patch: {spec: {etcd: {clientTLS: null, tls: {peers: false}}}}
  expect: allow
- name: issued added beside own
  old:
    spec: {etcd: {insecure: true, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {etcd: {tls: {peers: false}}}}
  message: >-
    Setting both tls and clientTLS is refused: the client port has one certificate. Use tls to let Quorate issue it, or clientTLS for your
    own.
    To let Quorate issue only the peer certificate, set tls.clients to false. (tls-or-client-tls)
  expect: {verdict: deny, rule: tls-or-client-tls}
- name: turned off while own peer certificates are added
  old:
    spec: {etcd: {insecure: true, tls: {clients: false}, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {clientTLS: null, tls: null, peerTLS: {secretRef: {name: peers}}}}}
  expect: allow
- name: to the default, whatever status is sent along
  raw: true
  old:
    spec: {etcd: {peerPort: 2380, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}, tls: {clients: false}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {clientTLS: null, tls: null}}, status: null}
  expect: deny
- name: back to issued, whatever status is sent along
  raw: true
  old:
    spec: {etcd: {peerPort: 2380, insecure: true, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled, trustedManagedCAs: [client]}
  patch: {spec: {etcd: {clientTLS: null, tls: {peers: false}}}, status: null}
  expect: allow
