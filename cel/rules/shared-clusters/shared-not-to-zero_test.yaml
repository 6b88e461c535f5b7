rule: shared-not-to-zero
defaults:
  old:
    spec:
      replicas: 3
      etcd:
        bootstrapWithExistingCluster:
          clientEndpoints: ['https://source.example.com:2379']
          members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}]
    status: {bootstrapWithExistingClusterMembers: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}]}
  patch: {spec: {replicas: 0}}
  message: 'Scaling from 3 to 0 is refused while the cluster still has bootstrap members (1, including src-0): stopping the members of this Etcd could cause the shared cluster to lose quorum. Unset bootstrapWithExistingCluster, wait until condition ScaleOperationInProgress is False, then scale to 0. (shared-not-to-zero)'
cases:
- name: to zero while shared
  expect: deny
- name: kubectl scale to zero while shared
  subresource: scale
  expect: deny
- name: a single member to zero while shared
  old: {spec: {replicas: 1}}
  expect: deny
  message: 'Scaling from 1 to 0 is refused while the cluster still has bootstrap members (1, including src-0): stopping the members of this Etcd could cause the shared cluster to lose quorum. Unset bootstrapWithExistingCluster, wait until condition ScaleOperationInProgress is False, then scale to 0. (shared-not-to-zero)'
- name: to zero while shared with two, whose list was unset already
  old: {spec: {etcd: {bootstrapWithExistingCluster: null}}, status: {conditions: [{type: ScaleOperationInProgress, status: 'True', reason: BootstrapMembersRemoval}], bootstrapWithExistingClusterMembers: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}, {name: src-1, peerURLs: ['https://src-1.example.com:2380']}]}}
  expect: deny
  message: 'Scaling from 3 to 0 is refused while the cluster still has bootstrap members (2, including src-0): stopping the members of this Etcd could cause the shared cluster to lose quorum. bootstrapWithExistingCluster is already unset: wait until the bootstrap members are removed and condition ScaleOperationInProgress is False, then scale to 0. (shared-not-to-zero)'
- name: to zero after spec.etcd was unset
  old: {spec: {etcd: null}}
  expect: deny
  message: 'Scaling from 3 to 0 is refused while the cluster still has bootstrap members (1, including src-0): stopping the members of this Etcd could cause the shared cluster to lose quorum. bootstrapWithExistingCluster is already unset: wait until the bootstrap members are removed and condition ScaleOperationInProgress is False, then scale to 0. (shared-not-to-zero)'
- name: to zero while scaling in
  old: {status: {conditions: [{type: Ready, status: 'True', reason: Quorate}, {type: ScaleOperationInProgress, status: 'True', reason: ScalingIn}]}}
  expect: deny
  message: 'Scaling from 3 to 0 is refused while the cluster still has bootstrap members (1, including src-0): stopping the members of this Etcd could cause the shared cluster to lose quorum. Wait until condition ScaleOperationInProgress is False, unset bootstrapWithExistingCluster, wait again, then scale to 0. (shared-not-to-zero)'
- name: to zero while scaling out
  old: {status: {scaleOperation: {type: ScalingOut, generation: 1, from: 1, to: 3, startedAt: '2026-01-31T02:00:00Z'}, conditions: [{type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}]}}
  expect: deny
  message: 'Scaling from 3 to 0 is refused while the cluster still has bootstrap members (1, including src-0): stopping the members of this Etcd could cause the shared cluster to lose quorum. Wait until condition ScaleOperationInProgress is False, unset bootstrapWithExistingCluster, wait again, then scale to 0. (shared-not-to-zero)'
- name: to zero while a join is stalled
  old: {status: {scaleOperation: {type: ScalingOut, generation: 1, from: 0, to: 3, startedAt: '2026-01-31T02:00:00Z'}, conditions: [{type: Stalled, status: 'True', reason: SourceSilent}, {type: ScaleOperationInProgress, status: 'True', reason: ScalingOut}]}}
  expect: deny
  message: 'Scaling from 3 to 0 is refused while the cluster still has bootstrap members (1, including src-0): stopping the members of this Etcd could cause the shared cluster to lose quorum. Wait until condition ScaleOperationInProgress is False, unset bootstrapWithExistingCluster, wait again, then scale to 0. If the join is Stalled, you can reduce spec.replicas (but not to 0) or delete this Etcd. (shared-not-to-zero)'
- name: to zero while source members are being removed
  old: {status: {scaleOperation: {type: BootstrapMembersRemoval, generation: 1, from: 0, to: 3, startedAt: '2026-01-31T02:00:00Z'}, conditions: [{type: ScaleOperationInProgress, status: 'True', reason: BootstrapMembersRemoval}]}}
  expect: deny
- name: to zero after a scale operation has ended
  old: {status: {conditions: [{type: ScaleOperationInProgress, status: 'False', reason: ScalingIn}]}}
  expect: deny
- name: a status sent along lifts nothing
  raw: true
  patch: {spec: {replicas: 0}, status: null}
  expect: deny
- name: joined members sent along as absent lift nothing
  raw: true
  patch: {spec: {replicas: 0}, status: {bootstrapWithExistingClusterMembers: null, replicas: 3}}
  expect: deny
- name: joined members sent along as none lift nothing
  raw: true
  patch: {spec: {replicas: 0}, status: {bootstrapWithExistingClusterMembers: []}}
  expect: deny
- name: a source to zero
  old: {spec: {etcd: null}, status: {bootstrapWithExistingClusterMembers: null, conditions: [{type: Stalled, status: 'False', reason: AsAsked}, {type: ClusterShared, status: 'True', reason: SharedWithEtcd}]}}
  expect: deny
  message: 'Scaling to 0 is refused while the cluster also has members of others: stopping the members of this Etcd could cause the shared cluster to lose quorum. Finish or cancel the migration, wait until condition ClusterShared is gone, then scale to 0. (shared-not-to-zero)'
- name: to zero while only unrecorded source members are left
  old: {status: {bootstrapWithExistingClusterMembers: [], conditions: [{type: ClusterShared, status: 'True', reason: SharedWithEtcd}]}}
  expect: deny
  message: 'Scaling to 0 is refused while the cluster also has members of others: stopping the members of this Etcd could cause the shared cluster to lose quorum. Finish or cancel the migration, wait until condition ClusterShared is gone, then scale to 0. (shared-not-to-zero)'
- name: conditions sent along as absent lift nothing
  raw: true
  old: {status: {bootstrapWithExistingClusterMembers: null, conditions: [{type: ClusterShared, status: 'True', reason: SharedWithEtcd}]}}
  patch: {spec: {replicas: 0}, status: {conditions: null, replicas: 3}}
  expect: deny
  message: 'Scaling to 0 is refused while the cluster also has members of others: stopping the members of this Etcd could cause the shared cluster to lose quorum. Finish or cancel the migration, wait until condition ClusterShared is gone, then scale to 0. (shared-not-to-zero)'
- name: conditions sent along as none lift nothing
  raw: true
  old: {status: {bootstrapWithExistingClusterMembers: null, conditions: [{type: ClusterShared, status: 'True', reason: SharedWithEtcd}]}}
  patch: {spec: {replicas: 0}, status: {conditions: []}}
  expect: deny
  message: 'Scaling to 0 is refused while the cluster also has members of others: stopping the members of this Etcd could cause the shared cluster to lose quorum. Finish or cancel the migration, wait until condition ClusterShared is gone, then scale to 0. (shared-not-to-zero)'
- name: to zero with other conditions
  old: {status: {bootstrapWithExistingClusterMembers: null, conditions: [{type: Ready, status: 'True', reason: AsAsked}]}}
  expect: allow
- name: to zero while ClusterShared is False
  old: {status: {bootstrapWithExistingClusterMembers: null, conditions: [{type: ClusterShared, status: 'False', reason: SharedWithEtcd}]}}
  expect: allow
- name: fewer while shared
  patch: {spec: {replicas: 1}}
  expect: allow
- name: another change of a shared Etcd that is asleep
  old: {spec: {replicas: 0}}
  patch: {metadata: {labels: {team: storage}}}
  expect: allow
- name: to zero with nobody recorded
  old: {status: {bootstrapWithExistingClusterMembers: null, replicas: 3}}
  expect: allow
- name: to zero with an empty record
  old: {status: {bootstrapWithExistingClusterMembers: []}}
  expect: allow
- name: to zero without status
  raw: true # An older CRD gives the status no default.
  old: {status: null}
  expect: allow
