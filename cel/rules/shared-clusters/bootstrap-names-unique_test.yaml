rule: bootstrap-names-unique
defaults:
  operation: CREATE
  new:
    spec:
      replicas: 3
      etcd:
        bootstrapWithExistingCluster:
          clientEndpoints: ['https://source.example.com:2379']
          members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}]
cases:
- name: one member
  expect: allow
- name: two members
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}, {name: src-1, peerURLs: ['https://src-0.example.com:2380']}]}}}}
  expect: allow
- name: one listed twice beside another
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}, {name: src-1, peerURLs: ['https://src-1.example.com:2380']}, {name: src-0, peerURLs: ['https://src-9.example.com:2380']}]}}}}
  expect: deny
  message: 'Listing a bootstrap member twice is refused: members are identified by name when they are removed. List each member once, with all of its peer URLs. (bootstrap-names-unique)'
- name: an Etcd without the list
  patch: {spec: {etcd: null}}
  fires: false
  expect: allow
