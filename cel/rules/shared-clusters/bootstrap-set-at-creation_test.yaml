rule: bootstrap-set-at-creation
# covers: A-28
defaults:
  old:
    spec: {replicas: 3, etcd: {version: 3.6.14}}
    status:
      bootstrapWithExistingClusterMembers:
      - {name: src-0, peerURLs: ['https://src-0.example.com:2380']}
      - {name: src-1, peerURLs: ['https://src-1.example.com:2380']}
  patch:
    spec:
      etcd:
        bootstrapWithExistingCluster:
          clientEndpoints: ['https://source.example.com:2379']
          members: [{name: src-7, peerURLs: ['https://src-7.example.com:2380']}]
  message: 'Setting bootstrapWithExistingCluster on an existing Etcd is refused: it already has its own members and data. Create a new Etcd with this field instead. (bootstrap-set-at-creation)'
cases:
- name: set later
  expect: deny
- name: set later where there was no spec.etcd
  old: {spec: {etcd: null}}
  expect: deny
- name: one of two was never joined
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}, {name: src-7, peerURLs: ['https://src-7.example.com:2380']}]}}}}
  expect: deny
- name: set later on an Etcd without status
  old: {status: null}
  expect: deny
- name: set later where nobody was joined
  old: {status: {bootstrapWithExistingClusterMembers: null, replicas: 3}}
  expect: deny
- name: joined members sent along help nobody
  raw: true
  patch: {status: {bootstrapWithExistingClusterMembers: [{name: src-7, peerURLs: ['https://src-7.example.com:2380']}]}}
  expect: deny
- name: a status sent along helps nobody
  raw: true
  old: {status: null}
  patch: {status: {bootstrapWithExistingClusterMembers: [{name: src-7, peerURLs: ['https://src-7.example.com:2380']}]}}
  expect: deny
- name: joined members sent along help nobody who has none
  raw: true
  old: {status: {bootstrapWithExistingClusterMembers: null, replicas: 3}}
  patch: {status: {bootstrapWithExistingClusterMembers: [{name: src-7, peerURLs: ['https://src-7.example.com:2380']}]}}
  expect: deny
- name: an unset taken back before anything was removed
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {members: [{name: src-1, peerURLs: ['https://src-1.example.com:2380']}, {name: src-0, peerURLs: ['https://src-0.example.com:2380']}]}}}}
  expect: allow
- name: an unset taken back whatever status is sent along
  raw: true
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}]}}}, status: null}
  expect: allow
- name: an unset taken back whatever members are sent along
  raw: true
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}]}}}, status: {bootstrapWithExistingClusterMembers: null}}
  expect: allow
- name: changed where it was set
  old: {spec: {etcd: {bootstrapWithExistingCluster: {clientEndpoints: ['https://source.example.com:2379'], members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}]}}}}
  expect: allow
- name: not set
  patch: {spec: {etcd: {bootstrapWithExistingCluster: null}}}
  expect: allow
- name: spec.etcd unset
  patch: {spec: {etcd: null}}
  expect: allow
- name: set at creation
  operation: CREATE
  old: null
  patch: null
  new:
    spec:
      replicas: 3
      etcd:
        bootstrapWithExistingCluster:
          clientEndpoints: ['https://source.example.com:2379']
          members: [{name: src-7, peerURLs: ['https://src-7.example.com:2380']}]
  fires: false
  expect: allow
