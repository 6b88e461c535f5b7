rule: tokens-become-stale
defaults:
  old:
    spec:
      replicas: 3
      etcd:
        tls: {}
        auth:
          users:
          - &patroni {name: patroni, login: Password, keys: [{prefix: /service/, access: ReadWrite}]}
          - &shop {name: shop, keys: [{prefix: /shop/, access: Read}]}
  expect: allow
  warnings:
  - >-
    This change makes the tokens of these users stale: patroni.
    Restart the clients that do not log in again by themselves, such as older versions of Patroni. (tokens-become-stale)
cases:
- name: a user is added
  old: {spec: {etcd: {auth: {users: [*patroni]}}}}
  patch: {spec: {etcd: {auth: {users: [*patroni, *shop]}}}}
- name: a user is removed
  patch: {spec: {etcd: {auth: {users: [*patroni]}}}}
- name: other keys
  patch: {spec: {etcd: {auth: {users: [*patroni, {name: shop, keys: [{prefix: /shop/, access: ReadWrite}]}]}}}}
- name: root gets a password
  patch: {spec: {etcd: {auth: {rootPasswordSecretRef: {name: root}}}}}
- name: another root password
  old: {spec: {etcd: {auth: {rootPasswordSecretRef: {name: root}}}}}
  patch: {spec: {etcd: {auth: {rootPasswordSecretRef: {name: other}}}}}
  warnings:
  - >-
    This change makes the tokens of these users stale: patroni, root.
    Restart the clients that do not log in again by themselves, such as older versions of Patroni. (tokens-become-stale)
- name: only root has a password
  old: {spec: {etcd: {auth: {rootPasswordSecretRef: {name: root}, users: []}}}}
  patch: {spec: {etcd: {auth: {users: [*shop]}}}}
  warnings:
  - >-
    This change makes the tokens of these users stale: root.
    Restart the clients that do not log in again by themselves, such as older versions of Patroni. (tokens-become-stale)
- name: tls renames a user
  old: {spec: {etcd: {tls: null, clientTLS: {serverSecretRef: {name: server}, clientSecretRef: {name: client}}}}}
  patch: {spec: {etcd: {tls: {}, clientTLS: null}}}
- name: the default is spelled out
  old: {spec: {etcd: {tls: null}}}
  patch: {spec: {etcd: {tls: {}}}}
  warnings: []
- name: tls renames nobody
  old: {spec: {etcd: {tls: null, clientTLS: {serverSecretRef: {name: server}, clientSecretRef: {name: client}}, auth: {users: [*patroni]}}}}
  patch: {spec: {etcd: {tls: {}, clientTLS: null}}}
  warnings: []
- name: own certificates stay
  old: {spec: {etcd: {tls: null, clientTLS: {serverSecretRef: {name: server}, clientSecretRef: {name: client}}}}}
  patch: {spec: {etcd: {auth: {tokenLifetimeSeconds: 60}}}}
  warnings: []
- name: another order
  patch: {spec: {etcd: {auth: {users: [*shop, *patroni]}}}}
  warnings: []
- name: only certificates
  old: {spec: {etcd: {auth: {users: [*shop]}}}}
  patch: {spec: {etcd: {auth: {users: [*shop, *patroni]}}}}
  warnings: []
- name: authentication is turned off
  patch: {spec: {etcd: {auth: {disabled: true, users: [*patroni]}}}}
  warnings: []
- name: authentication was off
  old: {spec: {etcd: {auth: {disabled: true}}}}
  patch: {spec: {etcd: {auth: {disabled: false, users: [*patroni]}}}}
  warnings:
  - >-
    Turning on authentication locks out every client that does not log in as a user. To prepare clients first, set auth.disabled to true:
    Quorate then only writes the Secrets of auth.users. (auth-locks-out-clients)
- name: the first password
  old: {spec: {etcd: {auth: {users: [*shop]}}}}
  patch: {spec: {etcd: {auth: {rootPasswordSecretRef: {name: root}}}}}
  warnings: []
- name: auth is removed
  patch: {spec: {etcd: {auth: null}}}
  warnings: []
