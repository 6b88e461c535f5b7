rule: status-is-ours
# covers: A-6
defaults:
  subresource: status
  old:
    spec: {replicas: 3}
    status:
      replicas: 3
      conditions:
      - {type: Ready, status: 'True', reason: Quorate}
      - {type: ScaleOperationInProgress, status: 'True', reason: ScalingIn}
  message: 'Writing condition ScaleOperationInProgress, BootstrappedWithExistingCluster or Stalled, or scaleOperation, members, foreignMembers, removedMembers, clusterID, version, clusterVersion, bootstrapWithExistingClusterMembers or hibernatedReplicas as alice@example.com is refused: only the controller can write these status fields. Change the spec instead, and the controller will update the status. (status-is-ours)'
cases:
- name: the condition lifted
  patch: {status: {conditions: [{type: Ready, status: 'True', reason: Quorate}]}}
  expect: deny
- name: the condition set False
  patch: {status: {conditions: [{type: Ready, status: 'True', reason: Quorate}, {type: ScaleOperationInProgress, status: 'False', reason: NoScaleOperation}]}}
  expect: deny
- name: all conditions taken away
  patch: {status: {conditions: null}}
  expect: deny
- name: the whole status taken away
  patch: {status: null}
  expect: deny
- name: a condition forged where there was no status
  old: {status: null}
  patch: {status: {conditions: [{type: Stalled, status: 'True', reason: Forged}]}}
  expect: deny
- name: the join forged
  patch: {status: {conditions: [{type: ScaleOperationInProgress, status: 'True', reason: ScalingIn}, {type: BootstrappedWithExistingCluster, status: 'True', reason: Forged}]}}
  expect: deny
- name: the join taken away
  old: {status: {conditions: [{type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}, {type: BootstrappedWithExistingCluster, status: 'False', reason: Joining}]}}
  patch: {status: {conditions: [{type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}]}}
  expect: deny
- name: the stall taken away
  old: {status: {conditions: [{type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}, {type: Stalled, status: 'True', reason: Unschedulable}]}}
  patch: {status: {conditions: [{type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}]}}
  expect: deny
- name: a scale operation forged
  patch: {status: {scaleOperation: {type: ScalingOut, generation: 1, from: 1, to: 3, startedAt: '2026-01-31T02:00:00Z'}}}
  expect: deny
- name: a foreign member forged
  patch: {status: {foreignMembers: [{id: 8e9e05c52164694d, role: voter, reachability: Unreachable}]}}
  expect: deny
- name: the ledger written
  patch: {status: {removedMembers: [{id: 8e9e05c52164694d, name: main-4, clusterID: cdf818194e3a8c32, state: confirmed, at: '2026-01-31T02:00:00Z'}]}}
  expect: deny
- name: the ledger emptied
  old: {status: {removedMembers: [{id: 8e9e05c52164694d, name: main-4, clusterID: cdf818194e3a8c32, state: confirmed, at: '2026-01-31T02:00:00Z'}]}}
  patch: {status: {removedMembers: null}}
  expect: deny
- name: the cluster ID written
  patch: {status: {clusterID: cdf818194e3a8c32}}
  expect: deny
- name: members written
  patch: {status: {members: [{name: main-0, id: a1, role: voter, started: true, leader: true, healthy: true, version: 3.6.16}]}}
  expect: deny
- name: the release that runs written
  patch: {status: {version: 3.6.16}}
  expect: deny
- name: the cluster version written
  patch: {status: {clusterVersion: 3.6.0}}
  expect: deny
- name: joined members written
  patch: {status: {bootstrapWithExistingClusterMembers: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}]}}
  expect: deny
- name: the hibernated size written
  patch: {status: {hibernatedReplicas: 5}}
  expect: deny
- name: another condition written
  patch: {status: {conditions: [{type: ScaleOperationInProgress, status: 'True', reason: ScalingIn}, {type: example.com/Checked, status: 'True', reason: Checked}]}}
  expect: allow
- name: another field written
  patch: {status: {replicas: 2}}
  expect: allow
- name: a first status without these fields
  old: {status: null}
  patch: {status: {replicas: 3}}
  expect: allow
- name: the controller records them
  controller: true
  patch: {status: {clusterID: cdf818194e3a8c32}}
  fires: false
  expect: allow
- name: a namesake of the controller is a stranger
  user: {name: 'system:serviceaccount:default:quorate-controller', groups: ['system:serviceaccounts']}
  patch: {status: {clusterID: cdf818194e3a8c32}}
  expect: deny
  message: 'Writing condition ScaleOperationInProgress, BootstrappedWithExistingCluster or Stalled, or scaleOperation, members, foreignMembers, removedMembers, clusterID, version, clusterVersion, bootstrapWithExistingClusterMembers or hibernatedReplicas as system:serviceaccount:default:quorate-controller is refused: only the controller can write these status fields. Change the spec instead, and the controller will update the status. (status-is-ours)'
