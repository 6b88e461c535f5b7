rule: peers-authenticated
defaults:
  old: {spec: {replicas: 3}}
  message: >-
    These settings are refused: without TLS between members, any pod could read and overwrite every key through the peer port. Set
    spec.etcd.peerTLS, or spec.etcd.tls without peers: false. To accept that, set spec.etcd.insecure to true. (peers-authenticated)
cases:
- name: the shortest manifest
  operation: CREATE
  patch: {spec: {replicas: 3}}
  expect: allow
- name: own certificates only for clients
  operation: CREATE
  patch: {spec: {etcd: {clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}}
  expect: deny
- name: issued certificates only for clients
  operation: CREATE
  patch: {spec: {etcd: {tls: {peers: false}}}}
  expect: deny
- name: on purpose
  operation: CREATE
  patch: {spec: {etcd: {clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}, insecure: true}}}
  expect: allow
- name: own certificates for both
  operation: CREATE
  patch: {spec: {etcd: {clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}, peerTLS: {secretRef: {name: peers}}}}}
  expect: allow
- name: own for clients and issued for peers
  operation: CREATE
  patch: {spec: {etcd: {clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}, tls: {clients: false}}}}
  expect: allow
- name: turned off before the cluster has formed
  old:
    spec: {etcd: {tls: {}}}
    status: {peerTLS: Enabled}
  patch: {spec: {etcd: {tls: {peers: false}}}}
  expect: deny
- name: an open Etcd gets client TLS
  old:
    spec: {replicas: 3}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {etcd: {clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}}
  expect: allow
- name: taken back while the members prepare
  old:
    spec: {etcd: {tls: {clients: false}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Preparing}
  patch: {spec: {etcd: {tls: null}}}
  expect: allow
- name: taken back before the members prepare
  old:
    spec: {etcd: {tls: {clients: false}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {etcd: {tls: null}}}
  expect: allow
- name: an open Etcd of an earlier release is changed
  old:
    spec: {replicas: 3}
    status: {clusterID: cdf818194e3a8c32}
  patch: {spec: {replicas: 5}}
  expect: allow
- name: taken back while the members prepare, whatever status is sent along
  raw: true
  old:
    spec: {etcd: {peerPort: 2380, tls: {clients: false}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Preparing}
  patch: {spec: {etcd: {tls: null}}, status: null}
  expect: allow
