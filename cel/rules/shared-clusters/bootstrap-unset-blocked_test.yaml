rule: bootstrap-unset-blocked
# covers: A-6, A-9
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
      - {type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}
  patch: {spec: {etcd: {bootstrapWithExistingCluster: null}}}
  message: 'Unsetting bootstrapWithExistingCluster is refused: ScalingOut is in progress. Wait until condition ScaleOperationInProgress is False, then unset it again. (bootstrap-unset-blocked)'
cases:
- name: unset while scaling out
  expect: deny
- name: unset while joining
  old: {status: {scaleOperation: {type: ScalingOut, generation: 1, from: 0, to: 3, startedAt: '2026-01-31T02:00:00Z'}}}
  expect: deny
  message: 'Unsetting bootstrapWithExistingCluster is refused: ScalingOut is in progress. Wait until condition ScaleOperationInProgress is False, then unset it again. If the join is Stalled, you can reduce spec.replicas (but not to 0) or delete this Etcd. (bootstrap-unset-blocked)'
- name: unset while a join is stalled
  old: {status: {scaleOperation: {type: ScalingOut, generation: 1, from: 0, to: 3, startedAt: '2026-01-31T02:00:00Z'}, conditions: [{type: Stalled, status: 'True', reason: SourceSilent}, {type: BootstrappedWithExistingCluster, status: 'False', reason: Joining}, {type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}]}}
  expect: deny
  message: 'Unsetting bootstrapWithExistingCluster is refused: ScalingOut is in progress. Wait until condition ScaleOperationInProgress is False, then unset it again. If the join is Stalled, you can reduce spec.replicas (but not to 0) or delete this Etcd. (bootstrap-unset-blocked)'
- name: unset while scaling out from a size above 0
  old: {status: {scaleOperation: {type: ScalingOut, generation: 1, from: 1, to: 3, startedAt: '2026-01-31T02:00:00Z'}}}
  expect: deny
- name: unset while scaling in
  old: {status: {conditions: [{type: ScaleOperationInProgress, status: 'True', reason: ScalingIn}]}}
  expect: deny
  message: 'Unsetting bootstrapWithExistingCluster is refused: ScalingIn is in progress. Wait until condition ScaleOperationInProgress is False, then unset it again. (bootstrap-unset-blocked)'
- name: spec.etcd unset while scaling out
  patch: {spec: {etcd: null}}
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
- name: unset while nothing is in progress
  old: {status: {conditions: [{type: ScaleOperationInProgress, status: 'False', reason: NoScaleOperation}]}}
  expect: allow
- name: unset after the operation has ended
  old: {status: {conditions: [{type: ScaleOperationInProgress, status: 'False', reason: ScalingOut}]}}
  expect: allow
- name: unset while members are being removed
  old: {status: {conditions: [{type: ScaleOperationInProgress, status: 'True', reason: BootstrapMembersRemoval}]}}
  expect: allow
- name: another condition with that reason
  old: {status: {conditions: [{type: Reconciling, status: 'True', reason: ScalingOut}]}}
  expect: allow
- name: kept while scaling out
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {clientEndpoints: ['https://other.example.com:2379']}}}}
  expect: allow
- name: nothing there to unset
  old: {spec: {etcd: {bootstrapWithExistingCluster: null}}}
  patch: {spec: {etcd: {version: 3.6.14}}}
  expect: allow
- name: no spec.etcd there to unset
  old: {spec: {etcd: null}}
  expect: allow
- name: an Etcd without status
  raw: true # An older CRD gives the status no default.
  old: {status: null}
  expect: allow
- name: a status without conditions
  old: {status: {conditions: null}}
  expect: allow
