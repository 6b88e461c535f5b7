rule: user-needs-certificates
defaults:
  new: {spec: {replicas: 3, etcd: {peerPort: 2380}}}
  message: >-
    A user with login Certificate is refused: this Etcd verifies no client certificates, so the user could not log in. Set login to Password, or set tls and leave clientCertificates at Required. (user-needs-certificates)
cases:
- name: no client TLS
  patch:
    spec:
      etcd:
        peerTLS: {secretRef: {name: peers}}
        auth:
          rootPasswordSecretRef: {name: root}
          users:
          - {name: other, login: Password, keys: [{prefix: /a/, access: Read}]}
          - {name: app, login: Certificate, keys: [{prefix: /a/, access: Read}]}
  expect: deny
- {name: ignored certificates, patch: {spec: {etcd: {tls: {}, clientCertificates: Ignored, auth: {rootPasswordSecretRef: {name: root}, users: [{name: app, login: Certificate, keys: [{prefix: /a/, access: Read}]}]}}}}, expect: deny}
- name: a password
  patch:
    spec:
      etcd:
        peerTLS: {secretRef: {name: peers}}
        auth: {rootPasswordSecretRef: {name: root}, users: [{name: app, login: Password, keys: [{prefix: /a/, access: Read}]}]}
  expect: allow
- {name: issued certificates, patch: {spec: {etcd: {tls: {}, auth: {users: [{name: app, login: Certificate, keys: [{prefix: /a/, access: Read}]}]}}}}, expect: allow}
- name: own certificates
  patch:
    spec:
      etcd:
        peerTLS: {secretRef: {name: peers}}
        clientTLS: {serverSecretRef: {name: a}, clientSecretRef: {name: b}}
        auth: {users: [{name: app, login: Certificate, keys: [{prefix: /a/, access: Read}]}]}
  expect: allow
- {name: no users, patch: {spec: {etcd: {peerTLS: {secretRef: {name: peers}}, auth: {rootPasswordSecretRef: {name: root}}}}}, expect: allow}
- {name: required certificates, patch: {spec: {etcd: {tls: {}, clientCertificates: Required, auth: {users: [{name: app, keys: [{prefix: /a/, access: Read}]}]}}}}, expect: allow}
- name: the default
  patch: {spec: {etcd: {auth: {users: [{name: app, login: Certificate, keys: [{prefix: /a/, access: Read}]}]}}}}
  expect: allow
- name: issued certificates only for peers
  patch:
    spec:
      etcd:
        tls: {clients: false}
        auth: {rootPasswordSecretRef: {name: root}, users: [{name: app, login: Certificate, keys: [{prefix: /a/, access: Read}]}]}
  expect: deny
