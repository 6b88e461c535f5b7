rule: peer-tls-issuer-immutable
defaults:
  old: {spec: {replicas: 3}}
  message: >-
    Removing peerTLS is refused: Quorate would issue the peer certificate, but the running members do not trust its CA. Keep peerTLS.
    (peer-tls-issuer-immutable)
cases:
- name: to issued
  old:
    spec: {etcd: {insecure: true, tls: {}, peerTLS: {secretRef: {name: peers}}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {peerTLS: null, tls: {}}}}
  expect: deny
- name: to the default
  old:
    spec: {etcd: {insecure: true, tls: {}, peerTLS: {secretRef: {name: peers}}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {peerTLS: null, tls: null}}}
  expect: deny
- name: in an earlier release
  old:
    spec: {etcd: {insecure: true, tls: {}, peerTLS: {secretRef: {name: peers}}}}
    status: {clusterID: cdf818194e3a8c32}
  patch: {spec: {etcd: {peerTLS: null}}}
  expect: deny
- name: only the client CA is trusted
  old:
    spec: {etcd: {insecure: true, tls: {}, peerTLS: {secretRef: {name: peers}}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled, trustedManagedCAs: [client]}
  patch: {spec: {etcd: {peerTLS: null}}}
  expect: deny
- name: back to issued
  old:
    spec: {etcd: {insecure: true, tls: {}, peerTLS: {secretRef: {name: peers}}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled, trustedManagedCAs: [peer]}
  patch: {spec: {etcd: {peerTLS: null, tls: {}}}}
  expect: allow
- name: to own
  old:
    spec: {etcd: {tls: {}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {peerTLS: {secretRef: {name: peers}}}}}
  expect: allow
- name: own certificates stay
  old:
    spec: {etcd: {insecure: true, tls: {}, peerTLS: {secretRef: {name: peers}}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {tls: {}}}}
  expect: allow
- name: issued certificates stay
  old:
    spec: {etcd: {tls: {}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {clientPort: 2000}}}
  expect: allow
- name: while the members prepare
  old:
    spec: {etcd: {insecure: true, tls: {}, peerTLS: {secretRef: {name: peers}}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Preparing}
  patch: {spec: {etcd: {peerTLS: null, tls: {}}}}
  expect: allow
- name: before the members prepare
  old:
    spec: {etcd: {insecure: true, tls: {}, peerTLS: {secretRef: {name: peers}}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {etcd: {peerTLS: null, tls: {}}}}
  expect: allow
- name: before the cluster has formed
  old:
    spec: {etcd: {insecure: true, tls: {}, peerTLS: {secretRef: {name: peers}}}}
    status: {peerTLS: Enabled}
  patch: {spec: {etcd: {peerTLS: null, tls: {}}}}
  expect: allow
- name: turned off
  old:
    spec: {etcd: {insecure: true, tls: {}, peerTLS: {secretRef: {name: peers}}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {peerTLS: null, tls: {peers: false}}}}
  message: >-
    Turning off TLS between members is refused: the members could not reach each other. Set peerTLS, or set tls without peers: false. To use
    clientTLS beside Quorate's peer certificate, set tls.clients to false. (peer-tls-kept)
  expect: {verdict: deny, rule: peer-tls-kept}
- name: turned off beside clientTLS
  old:
    spec: {etcd: {insecure: true, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}, peerTLS: {secretRef: {name: peers}}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {peerTLS: null}}}
  message: >-
    Turning off TLS between members is refused: the members could not reach each other. Set peerTLS, or set tls without peers: false. To use
    clientTLS beside Quorate's peer certificate, set tls.clients to false. (peer-tls-kept)
  expect: {verdict: deny, rule: peer-tls-kept}
- name: turned off while clientTLS is added
  old:
    spec: {etcd: {insecure: true, peerTLS: {secretRef: {name: peers}}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {peerTLS: null, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}}
  expect: {verdict: deny, rule: peer-tls-kept}
  message: >-
    Turning off TLS between members is refused: the members could not reach each other. Set peerTLS, or set tls without peers: false. To use
    clientTLS beside Quorate's peer certificate, set tls.clients to false. (peer-tls-kept)
- name: to issued, whatever status is sent along
  raw: true
  old:
    spec: {etcd: {peerPort: 2380, insecure: true, tls: {}, peerTLS: {secretRef: {name: peers}}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {peerTLS: null, tls: {}}}, status: null}
  expect: deny
- name: back to issued, whatever status is sent along
  raw: true
  old:
    spec: {etcd: {peerPort: 2380, insecure: true, tls: {}, peerTLS: {secretRef: {name: peers}}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled, trustedManagedCAs: [peer]}
  patch: {spec: {etcd: {peerTLS: null, tls: {}}}, status: null}
  expect: allow
- name: while the members prepare, whatever status is sent along
  raw: true
  old:
    spec: {etcd: {peerPort: 2380, insecure: true, tls: {}, peerTLS: {secretRef: {name: peers}}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Preparing}
  patch: {spec: {etcd: {peerTLS: null, tls: {}}}, status: null}
  expect: allow
