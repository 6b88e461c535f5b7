rule: clients-switch-on-purpose
defaults:
  old: {spec: {replicas: 3}}
  message: >-
    Removing spec.etcd.tls is refused: the members keep TLS between each other, so the Etcd would get the default, and lock out every
    client without a certificate. To switch the clients to TLS, set spec.etcd.tls to {}. (clients-switch-on-purpose)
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
