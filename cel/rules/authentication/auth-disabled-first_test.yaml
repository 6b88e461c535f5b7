rule: auth-disabled-first
defaults:
  old: {spec: {replicas: 3, etcd: {auth: {rootPasswordSecretRef: {name: root}}}}, status: {authenticationEnabled: true}}
  message: >-
    Removing spec.etcd.auth is refused: authentication is enabled, and Quorate would lose its access. To turn authentication off, set auth.disabled to true and wait for condition Ready first. (auth-disabled-first)
cases:
- {name: removed, patch: {spec: {etcd: {auth: null}}}, expect: deny}
- {name: disabled, patch: {spec: {etcd: {auth: {disabled: true}}}}, expect: allow}
- {name: removed once it is off, old: {status: {authenticationEnabled: null, replicas: 3}}, patch: {spec: {etcd: {auth: null}}}, expect: allow}
- {name: a status sent along changes nothing, raw: true, patch: {spec: {etcd: {auth: null}}, status: null}, expect: deny}
- {name: never set, old: {spec: {etcd: {auth: null}}}, patch: {spec: {replicas: 5}}, expect: allow}
