rule: bootstrap-removal-blocked
# covers: A-6, A-9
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
      - {type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}]}}}}
  message: 'Removing bootstrap member src-1 is refused: ScalingOut is in progress. Wait until condition ScaleOperationInProgress is False, then remove it again. (bootstrap-removal-blocked)'
cases:
- name: a member removed while scaling out
  expect: deny
- name: a member removed while joining
  old: {status: {scaleOperation: {type: ScalingOut, generation: 1, from: 0, to: 3, startedAt: '2026-01-31T02:00:00Z'}}}
  expect: deny
  message: 'Removing bootstrap member src-1 is refused: ScalingOut is in progress. Wait until condition ScaleOperationInProgress is False, then remove it again. If the join is Stalled, you can reduce spec.replicas (but not to 0) or delete this Etcd. (bootstrap-removal-blocked)'
- name: a member removed while a join is stalled
  old: {status: {scaleOperation: {type: ScalingOut, generation: 1, from: 0, to: 3, startedAt: '2026-01-31T02:00:00Z'}, conditions: [{type: Stalled, status: 'True', reason: SourceSilent}, {type: BootstrappedWithExistingCluster, status: 'False', reason: Joining}, {type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}]}}
  expect: deny
  message: 'Removing bootstrap member src-1 is refused: ScalingOut is in progress. Wait until condition ScaleOperationInProgress is False, then remove it again. If the join is Stalled, you can reduce spec.replicas (but not to 0) or delete this Etcd. (bootstrap-removal-blocked)'
- name: a member removed while scaling out from a size above 0
  old: {status: {scaleOperation: {type: ScalingOut, generation: 1, from: 1, to: 3, startedAt: '2026-01-31T02:00:00Z'}}}
  expect: deny
- name: a member removed while scaling in
  old: {status: {conditions: [{type: ScaleOperationInProgress, status: 'True', reason: ScalingIn}]}}
  expect: deny
  message: 'Removing bootstrap member src-1 is refused: ScalingIn is in progress. Wait until condition ScaleOperationInProgress is False, then remove it again. (bootstrap-removal-blocked)'
- name: a member exchanged for another is removed
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}, {name: src-9, peerURLs: ['https://src-9.example.com:2380']}]}}}}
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
- name: a reordered list removes nobody
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {members: [{name: src-1, peerURLs: ['https://src-1.example.com:2380']}, {name: src-0, peerURLs: ['https://src-0.example.com:2380']}]}}}}
  expect: allow
- name: an added member removes nobody
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}, {name: src-1, peerURLs: ['https://src-1.example.com:2380']}, {name: src-2, peerURLs: ['https://src-2.example.com:2380']}]}}}}
  expect: allow
- name: a changed URL removes nobody
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}, {name: src-1, peerURLs: ['https://moved.example.com:2380']}]}}}}
  expect: allow
- name: a member removed while nothing is in progress
  old: {status: {conditions: [{type: ScaleOperationInProgress, status: 'False', reason: NoScaleOperation}]}}
  expect: allow
- name: a member removed after the operation has ended
  old: {status: {conditions: [{type: ScaleOperationInProgress, status: 'False', reason: ScalingOut}]}}
  expect: allow
- name: a further member removed while members are being removed
  old: {status: {conditions: [{type: ScaleOperationInProgress, status: 'True', reason: BootstrapMembersRemoval}]}}
  expect: allow
- name: another condition with that reason
  old: {status: {conditions: [{type: Reconciling, status: 'True', reason: ScalingOut}]}}
  expect: allow
- name: the whole list unset is another rule's business
  patch: {spec: {etcd: {bootstrapWithExistingCluster: null}}}
  expect: {verdict: deny, rule: bootstrap-unset-blocked}
  message: 'Unsetting bootstrapWithExistingCluster is refused: ScalingOut is in progress. Wait until condition ScaleOperationInProgress is False, then unset it again. (bootstrap-unset-blocked)'
- name: spec.etcd unset is another rule's business
  patch: {spec: {etcd: null}}
  expect: {verdict: deny, rule: bootstrap-unset-blocked}
  message: 'Unsetting bootstrapWithExistingCluster is refused: ScalingOut is in progress. Wait until condition ScaleOperationInProgress is False, then unset it again. (bootstrap-unset-blocked)'
- name: a list set where there was none
  old: {spec: {etcd: {bootstrapWithExistingCluster: null}}}
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {clientEndpoints: ['https://source.example.com:2379']}}}}
  expect: {verdict: deny, rule: bootstrap-set-at-creation}
  message: 'Setting bootstrapWithExistingCluster on an existing Etcd is refused: it already has its own members and data. Create a new Etcd with this field instead. (bootstrap-set-at-creation)'
- name: a list set where there was no spec.etcd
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
