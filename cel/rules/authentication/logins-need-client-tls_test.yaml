rule: logins-need-client-tls
defaults:
  old: {spec: {replicas: 3}}
  message: >-
    spec.etcd.auth is refused: this Etcd has no TLS, so nobody could log in with a certificate. Set spec.etcd.tls to {}, or set
    rootPasswordSecretRef and give every user the login Password. (logins-need-client-tls)
cases:
- name: the default
  operation: CREATE
  patch: {spec: {etcd: {auth: {}}}}
  expect: allow
- name: no root password
  operation: CREATE
  patch: {spec: {etcd: {auth: {}, insecure: true}}}
  expect: deny
- name: a certificate user
  old:
    spec: {replicas: 3}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch:
    spec:
      etcd:
        auth:
          rootPasswordSecretRef: {name: root}
          users:
          - {name: a, login: Password, keys: [{prefix: /a/, access: Read}]}
          - {name: b, login: Certificate, keys: [{prefix: /b/, access: Read}]}
  expect: deny
- name: passwords
  old:
    spec: {replicas: 3}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch:
    spec:
      etcd:
        auth:
          rootPasswordSecretRef: {name: root}
          users:
          - {name: a, login: Password, keys: [{prefix: /a/, access: Read}]}
          - {name: b, login: Password, keys: [{prefix: /b/, access: Read}]}
  expect: allow
- name: no authentication
  old:
    spec: {replicas: 3}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {etcd: {clientPort: 2000}}}
  expect: allow
- name: issued certificates
  old:
    spec: {replicas: 3}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {etcd: {auth: {}, tls: {}}}}
  expect: allow
- name: own certificates
  old:
    spec: {replicas: 3}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {etcd: {auth: {}, clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}}}}
  expect: allow
- name: another rule judges peerTLS
  old:
    spec: {replicas: 3}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {etcd: {auth: {}, peerTLS: {secretRef: {name: peers}}}}}
  message: >-
    spec.etcd.auth without rootPasswordSecretRef is refused: this Etcd verifies no client certificates, so nobody could log in as root.
    Set rootPasswordSecretRef, or set tls and leave clientCertificates at Required. (auth-needs-password-or-tls)
  expect: {verdict: deny, rule: auth-needs-password-or-tls}
- name: another change
  old:
    spec: {etcd: {auth: {}}}
    status: {clusterID: cdf818194e3a8c32, peerTLS: Disabled}
  patch: {spec: {replicas: 5}}
  expect: allow
