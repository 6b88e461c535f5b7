rule: bootstrap-frozen-until-joined
defaults:
  old:
    spec:
      replicas: 3
      etcd:
        bootstrapWithExistingCluster:
          clientEndpoints: ['https://source.example.com:2379']
          members:
          - {name: src-0, peerURLs: ['https://src-0.example.com:2380']}
          - {name: src-1, peerURLs: ['https://src-1.example.com:2380']}
    status:
      conditions:
      - {type: Ready, status: 'True', reason: Quorate}
      - {type: BootstrappedWithExistingCluster, status: 'False', reason: Joining}
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}, {name: src-1, peerURLs: ['https://src-1.example.com:2380']}, {name: src-2, peerURLs: ['https://src-2.example.com:2380']}]}}}}
  message: 'Adding or changing bootstrap member src-2 is refused while this Etcd is still joining. Wait until condition BootstrappedWithExistingCluster is True, then try again. (bootstrap-frozen-until-joined)'
cases:
- name: a member added while joining
  expect: deny
- name: a URL changed while joining
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}, {name: src-1, peerURLs: ['https://moved.example.com:2380']}]}}}}
  expect: deny
  message: 'Adding or changing bootstrap member src-1 is refused while this Etcd is still joining. Wait until condition BootstrappedWithExistingCluster is True, then try again. (bootstrap-frozen-until-joined)'
- name: the source's endpoints exchanged for others while joining
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {clientEndpoints: ['https://other.example.com:2379', 'https://another.example.com:2379'], members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}, {name: src-1, peerURLs: ['https://src-1.example.com:2380']}]}}}}
  expect: deny
  message: 'Replacing all client endpoints is refused while this Etcd is still joining: https://other.example.com:2379 could belong to a different cluster. Keep one of the current endpoints, such as https://source.example.com:2379, or wait until condition BootstrappedWithExistingCluster is True. (bootstrap-frozen-until-joined)'
- name: two endpoints exchanged for others while joining
  old: {spec: {etcd: {bootstrapWithExistingCluster: {clientEndpoints: ['https://src-1.example.com:2379', 'https://src-0.example.com:2379']}}}}
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {clientEndpoints: ['https://other.example.com:2379'], members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}, {name: src-1, peerURLs: ['https://src-1.example.com:2380']}]}}}}
  expect: deny
  message: 'Replacing all client endpoints is refused while this Etcd is still joining: https://other.example.com:2379 could belong to a different cluster. Keep one of the current endpoints, such as https://src-1.example.com:2379, or wait until condition BootstrappedWithExistingCluster is True. (bootstrap-frozen-until-joined)'
- name: endpoints and a member changed while joining
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {clientEndpoints: ['https://other.example.com:2379'], members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}, {name: src-2, peerURLs: ['https://src-2.example.com:2380']}]}}}}
  expect: deny
- name: an endpoint added while joining
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {clientEndpoints: ['https://other.example.com:2379', 'https://source.example.com:2379'], members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}, {name: src-1, peerURLs: ['https://src-1.example.com:2380']}]}}}}
  expect: allow
- name: one of two endpoints exchanged while joining
  old: {spec: {etcd: {bootstrapWithExistingCluster: {clientEndpoints: ['https://src-0.example.com:2379', 'https://src-1.example.com:2379']}}}}
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {clientEndpoints: ['https://other.example.com:2379', 'https://src-1.example.com:2379'], members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}, {name: src-1, peerURLs: ['https://src-1.example.com:2380']}]}}}}
  expect: allow
- name: endpoints exchanged after all have joined
  old: {status: {conditions: [{type: BootstrappedWithExistingCluster, status: 'True', reason: Joined}]}}
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {clientEndpoints: ['https://other.example.com:2379'], members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}, {name: src-1, peerURLs: ['https://src-1.example.com:2380']}]}}}}
  expect: allow
- name: a join that is not known yet
  old: {status: {conditions: [{type: BootstrappedWithExistingCluster, status: Unknown, reason: Joining}]}}
  expect: deny
- name: a status sent along lifts nothing
  raw: true
  patch: {status: null}
  expect: deny
- name: conditions sent along lift nothing
  raw: true
  patch: {status: {conditions: null}}
  expect: deny
- name: a condition sent along lifts nothing
  raw: true
  patch: {status: {conditions: [{type: BootstrappedWithExistingCluster, status: 'True', reason: Forged}]}}
  expect: deny
- name: reordered while joining
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {members: [{name: src-1, peerURLs: ['https://src-1.example.com:2380']}, {name: src-0, peerURLs: ['https://src-0.example.com:2380']}]}}}}
  expect: allow
- name: a member added after all have joined
  old: {status: {conditions: [{type: Ready, status: 'False', reason: Degraded}, {type: BootstrappedWithExistingCluster, status: 'True', reason: Joined}]}}
  expect: allow
- name: another change while joining
  patch: {metadata: {labels: {team: storage}}, spec: {etcd: null}}
  expect: allow
- name: the list unset while joining
  patch: {spec: {etcd: {bootstrapWithExistingCluster: null}}}
  expect: allow
- name: no list before
  old: {spec: {etcd: {bootstrapWithExistingCluster: null}}}
  patch: {spec: {etcd: {version: 3.6.14, bootstrapWithExistingCluster: null}}}
  expect: allow
- name: a list where there was none is another rule's business
  old: {spec: {etcd: {bootstrapWithExistingCluster: null}}}
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {clientEndpoints: ['https://source.example.com:2379']}}}}
  expect: {verdict: deny, rule: bootstrap-set-at-creation}
  message: 'Setting bootstrapWithExistingCluster on an existing Etcd is refused: it already has its own members and data. Create a new Etcd with this field instead. (bootstrap-set-at-creation)'
- name: a list where there was no spec.etcd is another rule's business
  old: {spec: {etcd: null}}
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {clientEndpoints: ['https://source.example.com:2379']}}}}
  expect: {verdict: deny, rule: bootstrap-set-at-creation}
  message: 'Setting bootstrapWithExistingCluster on an existing Etcd is refused: it already has its own members and data. Create a new Etcd with this field instead. (bootstrap-set-at-creation)'
- name: an Etcd without status
  raw: true # An older CRD gives the status no default.
  old: {status: null}
  expect: allow
- name: a status without conditions
  old: {status: {conditions: null}}
  expect: allow
