rule: bootstrap-readd-blocked
# covers: A-9
defaults:
  old:
    spec:
      replicas: 3
      etcd:
        bootstrapWithExistingCluster:
          clientEndpoints: ['https://source.example.com:2379']
          members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}]
    status:
      conditions:
      - {type: Ready, status: 'True', reason: Quorate}
      - {type: ScaleOperationInProgress, status: 'True', reason: BootstrapMembersRemoval}
      bootstrapWithExistingClusterMembers:
      - {name: src-0, peerURLs: ['https://src-0.example.com:2380']}
      - {name: src-1, peerURLs: ['https://src-1.example.com:2380']}
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}, {name: src-1, peerURLs: ['https://src-1.example.com:2380']}]}}}}
  message: 'Adding back bootstrap member src-1 is refused: BootstrapMembersRemoval is in progress. Wait until condition ScaleOperationInProgress is False. A removed member can rejoin only as a new member. (bootstrap-readd-blocked)'
cases:
- name: a member put back while it is being removed
  expect: deny
- name: the list put back after it was unset
  old: {spec: {etcd: {bootstrapWithExistingCluster: null}}}
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {clientEndpoints: ['https://source.example.com:2379']}}}}
  expect: deny
  message: 'Adding back bootstrap member src-0 is refused: BootstrapMembersRemoval is in progress. Wait until condition ScaleOperationInProgress is False. A removed member can rejoin only as a new member. (bootstrap-readd-blocked)'
- name: the list put back after spec.etcd was unset
  old: {spec: {etcd: null}}
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {clientEndpoints: ['https://source.example.com:2379']}}}}
  expect: deny
  message: 'Adding back bootstrap member src-0 is refused: BootstrapMembersRemoval is in progress. Wait until condition ScaleOperationInProgress is False. A removed member can rejoin only as a new member. (bootstrap-readd-blocked)'
- name: one member put back after the list was unset
  old: {spec: {etcd: {bootstrapWithExistingCluster: null}}}
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {clientEndpoints: ['https://source.example.com:2379'], members: [{name: src-1, peerURLs: ['https://src-1.example.com:2380']}]}}}}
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
  patch: {status: {conditions: [{type: Ready, status: 'True', reason: Quorate}]}}
  expect: deny
- name: joined members sent along as none lift nothing
  raw: true
  patch: {status: {bootstrapWithExistingClusterMembers: null}}
  expect: deny
- name: other joined members sent along lift nothing
  raw: true
  patch: {status: {bootstrapWithExistingClusterMembers: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}]}}
  expect: deny
- name: a stranger added while others are being removed
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}, {name: src-7, peerURLs: ['https://src-7.example.com:2380']}]}}}}
  expect: allow
- name: reordered while others are being removed
  old: {spec: {etcd: {bootstrapWithExistingCluster: {members: [{name: src-1, peerURLs: ['https://src-1.example.com:2380']}, {name: src-0, peerURLs: ['https://src-0.example.com:2380']}]}}}}
  expect: allow
- name: a further member removed
  old: {spec: {etcd: {bootstrapWithExistingCluster: {members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}, {name: src-1, peerURLs: ['https://src-1.example.com:2380']}]}}}}
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}]}}}}
  expect: allow
- name: unset while others are being removed
  patch: {spec: {etcd: {bootstrapWithExistingCluster: null}}}
  expect: allow
- name: spec.etcd unset while others are being removed
  patch: {spec: {etcd: null}}
  expect: allow
- name: a removal taken back before it has begun
  old: {status: {conditions: [{type: ScaleOperationInProgress, status: 'False', reason: NoScaleOperation}]}}
  expect: allow
- name: put back after the operation has ended
  old: {status: {conditions: [{type: ScaleOperationInProgress, status: 'False', reason: BootstrapMembersRemoval}]}}
  expect: allow
- name: put back while scaling
  old: {status: {conditions: [{type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}]}}
  expect: allow
- name: another condition with that reason
  old: {status: {conditions: [{type: Reconciling, status: 'True', reason: BootstrapMembersRemoval}]}}
  expect: allow
- name: nobody recorded as joined
  old: {status: {bootstrapWithExistingClusterMembers: null}}
  expect: allow
- name: an Etcd without status
  raw: true # An older CRD gives the status no default.
  old: {status: null}
  expect: allow
- name: a status without conditions
  old: {status: {conditions: null}}
  expect: allow
