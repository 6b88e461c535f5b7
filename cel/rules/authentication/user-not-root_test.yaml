rule: user-not-root
defaults:
  new: {spec: {replicas: 3, etcd: {peerPort: 2380}}}
  message: >-
    A user named root is refused: Quorate manages root through rootPasswordSecretRef. Choose another name. (user-not-root)
cases:
- {name: root, patch: {spec: {etcd: {auth: {rootPasswordSecretRef: {name: root}, users: [{name: app, login: Password, keys: [{prefix: /a/, access: Read}]}, {name: root, login: Password, keys: [{prefix: /a/, access: Read}]}]}}}}, expect: deny}
- {name: another name, patch: {spec: {etcd: {auth: {rootPasswordSecretRef: {name: root}, users: [{name: app, login: Password, keys: [{prefix: /a/, access: Read}]}]}}}}, expect: allow}
- {name: no users, patch: {spec: {etcd: {auth: {rootPasswordSecretRef: {name: root}}}}}, expect: allow}
