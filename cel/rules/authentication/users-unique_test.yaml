rule: users-unique
defaults:
  new: {spec: {replicas: 3, etcd: {tls: {}, auth: {rootPasswordSecretRef: {name: root}}}}}
  message: >-
    This list of users is refused: it has a name twice, or a user has a prefix twice. Merge the entries. (users-unique)
cases:
- {name: a name twice, patch: {spec: {etcd: {auth: {users: [{name: shop, keys: [{prefix: /a/, access: Read}]}, {name: report, keys: [{prefix: /a/, access: Read}]}, {name: shop, keys: [{prefix: /b/, access: Read}]}]}}}}, expect: deny}
- {name: a prefix twice, patch: {spec: {etcd: {auth: {users: [{name: report, keys: [{prefix: /a/, access: Read}]}, {name: shop, keys: [{prefix: /a/, access: Read}, {prefix: /b/, access: Read}, {prefix: /a/, access: Read}]}]}}}}, expect: deny}
- {name: two users with one prefix, patch: {spec: {etcd: {auth: {users: [{name: shop, keys: [{prefix: /a/, access: Read}, {prefix: /b/, access: Read}, {prefix: /c/, access: Read}]}, {name: report, keys: [{prefix: /a/, access: Read}]}, {name: audit, keys: [{prefix: /a/, access: Read}]}]}}}}, expect: allow}
- {name: no users, patch: {spec: {replicas: 5}}, expect: allow}
