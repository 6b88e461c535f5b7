rule: peer-tls-kept
defaults:
  old: {spec: {replicas: 3}}
  message: >-
    Turning off TLS between members is refused: the members could not reach each other. Set peerTLS, or set tls without peers: false. To use
    clientTLS beside Quorate's peer certificate, set tls.clients to false. (peer-tls-kept)
cases:
- name: the default is turned off
  old:
    spec: {etcd: {insecure: true}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {tls: {peers: false}}}}
  expect: deny
- name: own certificates only for clients
  old:
    spec: {etcd: {insecure: true}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}}
  expect: deny
- name: own certificates for both
  old:
    spec: {etcd: {insecure: true}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}, peerTLS: {secretRef: {name: peers}}}}}
  expect: allow
- name: the default is spelled out
  old:
    spec: {etcd: {insecure: true}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {tls: {}}}}
  expect: allow
- name: an empty tls is removed
  old:
    spec: {etcd: {tls: {}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {tls: null}}}
  expect: allow
- name: while the members switch
  old:
    spec: {etcd: {insecure: true, tls: {}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Switching}
  patch: {spec: {etcd: {tls: {peers: false}}}}
  expect: deny
- name: while the members prepare
  old:
    spec: {etcd: {insecure: true, tls: {}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Preparing}
  patch: {spec: {etcd: {tls: {peers: false}}}}
  expect: allow
- name: an open Etcd gets client TLS
  old:
    spec: {etcd: {insecure: true}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {etcd: {tls: {peers: false}}}}
  expect: allow
- name: issued by an earlier release
  old:
    spec: {etcd: {insecure: true, tls: {}}}
    status: {clusterID: cdf818194e3a8c32}
  patch: {spec: {etcd: {tls: {peers: false}}}}
  expect: deny
- name: own certificates in an earlier release
  old:
    spec: {etcd: {insecure: true, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}, peerTLS: {secretRef: {name: peers}}}}
    status: {clusterID: cdf818194e3a8c32}
  patch: {spec: {etcd: {peerTLS: null}}}
  expect: deny
- name: open in an earlier release
  old:
    spec: {etcd: {insecure: true}}
    status: {clusterID: cdf818194e3a8c32}
  patch: {spec: {etcd: {tls: {peers: false}}}}
  expect: allow
- name: only for clients in an earlier release
  old:
    spec: {etcd: {insecure: true, tls: {peers: false}}}
    status: {clusterID: cdf818194e3a8c32}
  patch: {spec: {etcd: {clientPort: 2000}}}
  expect: allow
- name: adopted volumes have turned it on
  old:
    spec: {etcd: {insecure: true, tls: {peers: false}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {replicas: 5}}
  expect: allow
- name: before the cluster has formed
  old:
    spec: {etcd: {insecure: true}}
    status: {peerTLS: Enabled}
  patch: {spec: {etcd: {tls: {peers: false}}}}
  expect: allow
- name: adopted volumes have turned it on beside clientTLS
  old:
    spec: {etcd: {insecure: true, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {replicas: 5}}
  expect: allow
- name: the default is turned off, whatever status is sent along
  raw: true
  old:
    spec: {etcd: {peerPort: 2380, insecure: true}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {tls: {peers: false}}}, status: null}
  expect: deny
- name: while the members prepare, whatever status is sent along
  raw: true
  old:
    spec: {etcd: {peerPort: 2380, insecure: true, tls: {}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Preparing}
  patch: {spec: {etcd: {tls: {peers: false}}}, status: null}
  expect: allow
