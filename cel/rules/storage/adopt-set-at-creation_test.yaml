rule: adopt-set-at-creation
defaults:
  old:
    spec: {replicas: 3, storage: {size: 8Gi, adoptClusterID: cdf818194e3a8c32}}
    status: {clusterID: cdf818194e3a8c32}
  message: 'Setting storage.adoptClusterID on an existing Etcd is refused: the field can be set only at creation. Delete this Etcd, which keeps its PVCs, and recreate it with this ID. (adopt-set-at-creation)'
cases:
- name: set later
  old: {spec: {storage: {adoptClusterID: null}}}
  patch: {spec: {storage: {adoptClusterID: cdf818194e3a8c32}}}
  expect: deny
- name: set later where there was no spec.storage
  raw: true
  old: {spec: {storage: null}}
  patch: {spec: {storage: {adoptClusterID: cdf818194e3a8c32}}}
  expect: deny
- name: another one
  patch: {spec: {storage: {adoptClusterID: 8e9e05c52164694d}}}
  expect: deny
- name: left as it is
  patch: {spec: {replicas: 5}}
  expect: allow
- name: taken out of the manifest
  patch: {spec: {storage: {adoptClusterID: null}}}
  expect: allow
- name: never set
  old: {spec: {storage: {adoptClusterID: null}}}
  patch: {spec: {replicas: 5}}
  expect: allow
- name: spec.storage unset
  raw: true
  patch: {spec: {storage: null}}
  expect: allow
- name: set at creation
  operation: CREATE
  old: null
  patch: null
  new: {spec: {replicas: 3, storage: {adoptClusterID: cdf818194e3a8c32}}}
  fires: false
  expect: allow
