rule: clients-switch-on-purpose
defaults:
  old: {spec: {replicas: 3}}
  message: >-
    This change is refused: it would switch the protocol of the client port, and lock out the clients. Say which one they use. For TLS,
    set spec.etcd.tls to {}. For plain HTTP, set spec.etcd.tls.clients to false. (clients-switch-on-purpose)
cases:
- name: the first step is reverted
  old:
    spec: {etcd: {tls: {clients: false}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {tls: null}}}
  expect: deny
- name: the clients switch
  old:
    spec: {etcd: {tls: {clients: false}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {tls: {clients: null}}}}
  expect: allow
- name: an empty tls is removed
  old:
    spec: {etcd: {tls: {}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {tls: null}}}
  expect: allow
- name: an open Etcd is changed
  old:
    spec: {replicas: 3}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {replicas: 5}}
  expect: allow
- name: the clients have TLS already
  old:
    spec: {etcd: {tls: {clients: false}, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled, trustedManagedCAs: [client]}
  patch: {spec: {etcd: {tls: null, clientTLS: null}}}
  expect: allow
- name: peerTLS would end the default
  old:
    spec: {etcd: {insecure: true}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled, trustedManagedCAs: [client, peer]}
  patch: {spec: {etcd: {peerTLS: {secretRef: {name: a}}}}}
  expect: deny
- name: the default is replaced with the user's certificates
  old:
    spec: {replicas: 3}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled, trustedManagedCAs: [client, peer]}
  patch: {spec: {etcd: {peerTLS: {secretRef: {name: a}}, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}}
  expect: allow
- name: peerTLS is added to an open Etcd
  old:
    spec: {replicas: 3}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {etcd: {peerTLS: {secretRef: {name: a}}}}}
  expect: allow
- name: tls is removed beside peerTLS
  old:
    spec: {etcd: {insecure: true, tls: {}, peerTLS: {secretRef: {name: a}}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Enabled}
  patch: {spec: {etcd: {tls: null}}}
  expect: allow
