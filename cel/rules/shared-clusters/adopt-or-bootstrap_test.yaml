rule: adopt-or-bootstrap
defaults:
  operation: CREATE
  new:
    spec:
      replicas: 3
      storage: {adoptClusterID: cdf818194e3a8c32}
      etcd:
        bootstrapWithExistingCluster:
          clientEndpoints: ['https://source.example.com:2379']
          members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}]
cases:
- name: both
  expect: deny
  message: 'Setting both storage.adoptClusterID and bootstrapWithExistingCluster is refused: the members can either resume the cluster stored on their PVCs or join an existing cluster. Remove one of the two fields. (adopt-or-bootstrap)'
- name: volumes alone
  patch: {spec: {etcd: {bootstrapWithExistingCluster: null}}}
  expect: allow
- name: volumes alone, without spec.etcd
  patch: {spec: {etcd: null}}
  expect: allow
- name: a source alone
  patch: {spec: {storage: {adoptClusterID: null}}}
  expect: allow
- name: a source alone, without spec.storage
  raw: true
  patch: {spec: {storage: null}}
  expect: allow
