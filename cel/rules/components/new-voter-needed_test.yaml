rule: new-voter-needed
x-status:
- &up {phase: Running, conditions: [{type: PodScheduled, status: 'True'}, {type: Ready, status: 'True'}]}
- &down {phase: Running, conditions: [{type: PodScheduled, status: 'True'}, {type: Ready, status: 'False'}]}
x-members:
- &m0 {id: a0, name: orders-0, role: voter, healthy: true}
- &m1 {id: a1, name: orders-1, role: voter, healthy: true}
- &m2 {id: a2, name: orders-2, role: voter, healthy: true}
- &learner3 {id: a3, name: orders-3, role: learner, healthy: true}
- &source0 {id: b0, name: old-orders-0, role: voter, healthy: true}
- &source1 {id: b1, name: orders-old-1, role: voter, healthy: true}
x-pods:
- &p0 {metadata: {name: orders-0}, status: *up}
- &p1 {metadata: {name: orders-1}, status: *up}
- &p2 {metadata: {name: orders-2}, status: *up}
- &p3 {metadata: {name: orders-3}, status: *up}
- &down2 {metadata: {name: orders-2}, status: *down}
- &down3 {metadata: {name: orders-3}, status: *down}
- &stopping3 {metadata: {name: orders-3, deletionTimestamp: &now '2030-01-02T15:04:05Z'}, status: *down}
x-pvcs:
- &c0 {metadata: {name: data-orders-0}}
- &c1 {metadata: {name: data-orders-1}}
- &c2 {metadata: {name: data-orders-2}}
- &c3 {metadata: {name: data-orders-3}}
x-new-pod: &new-pod
  old: {metadata: {name: orders-3}}
x-new-pvc: &new-pvc
  resource: v1/persistentvolumeclaims
  old: {metadata: {name: data-orders-3}, status: {phase: Bound, conditions: null}}
defaults:
  operation: DELETE
  old: {metadata: {name: orders-0}, status: *up}
  live:
    etcd:
      metadata: {name: orders}
      spec: {replicas: 5}
      status:
        clusterID: c1
        members: [*m0, *m1, *m2, *learner3]
    pods: [*p0, *p1, *p2, *p3]
    pvcs: [*c0, *c1, *c2, *c3]
cases:
- {name: one of four voters, expect: allow}
- {<<: *new-pod, name: the new voter, expect: allow}
- {<<: *new-pvc, name: the new voter's PVC, expect: allow}
- {name: a voter beside a learner, live: {pods: [*p0, *p1, *p2, *down3]}, expect: allow}
- name: a voter after the new one's deletion was admitted
  reservations: [{member: orders-3, description: The deletion of pod orders-3 was admitted.}, {member: orders-0, description: Its own.}]
  expect: deny
  message: >-
    Deleting pod orders-0 is refused: orders-3 may vote already, and Etcd orders would lose the quorum of the larger cluster.
    Wait until the Etcd is Ready, and delete one member at a time. The deletion of pod orders-3 was admitted. (new-voter-needed)
- {name: a repeated request, reservations: [{member: orders-0, description: Its own.}], expect: allow}
- {name: a voter while the new one stops, live: {pods: [*p0, *p1, *p2, *stopping3]}, expect: deny}
- {name: a voter while the new one is still ready, live: {pods: [*p0, *p1, *p2, {<<: *stopping3, status: *up}]}, expect: deny}
- {name: a voter while a pod stops that never ran, live: {pods: [*p0, *p1, *p2, {<<: *stopping3, status: {phase: Pending}}]}, expect: allow}
- name: a voter after the new one's PVC
  live: {pvcs: [*c0, *c1, *c2, {metadata: {name: data-orders-3, deletionTimestamp: *now}}]}
  expect: deny
- {<<: *new-pod, name: the new voter while another is down, live: {pods: &one-down [*p0, *p1, *down2, *p3]}, expect: deny}
- {<<: *new-pvc, name: its PVC while another is down, live: {pods: *one-down}, expect: deny, messageContains: Deleting PVC data-orders-3}
- name: the fifth voter while another is down
  <<: *new-pod
  live:
    pods: [*p0, *p1, *down2, *p3, {metadata: {name: orders-4}, status: *up}]
    pvcs: [*c0, *c1, *c2, *c3, {metadata: {name: data-orders-4}}]
  expect: allow
- {name: a pod that is down, old: {metadata: {name: orders-2}, status: *down}, live: {pods: [*p0, *down2, *p3]}, expect: allow}
- {name: a Terminating pod by force, old: {metadata: {name: orders-3, deletionTimestamp: *now}}, live: {pods: *one-down}, expect: allow}
- name: a PVC without a volume
  resource: v1/persistentvolumeclaims
  old: {metadata: {name: data-orders-3}, status: {phase: Pending, conditions: null}}
  live: {pods: *one-down}
  expect: allow
- name: the PVC of a member that has not joined
  resource: v1/persistentvolumeclaims
  old: {metadata: {name: data-orders-4}, status: {phase: Bound, conditions: null}}
  live: {pods: [*p0, *down2, *p3]}
  expect: allow
- name: the status lists every voter
  live: {etcd: {status: {members: [*m0, *m1, *m2]}}, pods: [*p0, *p1, *down2]}
  expect: {verdict: deny, rule: member-needed}
- {<<: *new-pod, name: a replaced member of four, live: {etcd: {spec: {replicas: 4}}, pods: *one-down}, expect: deny}
- {<<: *new-pod, name: a member that a scale-in has removed, live: {etcd: {spec: {replicas: 3}}, pods: *one-down}, expect: allow}
- name: the new voter of a scale-out that was taken back
  <<: *new-pod
  live: {etcd: {spec: {replicas: 3}, status: {scaleOperation: {type: ScalingOut, from: 3, to: 5}}}, pods: *one-down}
  expect: deny
- name: the new voter once that scale-out has become a scale-in
  <<: *new-pod
  live: {etcd: {spec: {replicas: 3}, status: {scaleOperation: &scale-in {type: ScalingIn, from: 5, to: 3}}}, pods: *one-down}
  expect: deny
- name: a member that a running scale-in has removed
  <<: *new-pod
  live:
    etcd:
      spec: {replicas: 3}
      status: {scaleOperation: *scale-in, removedMembers: &removed3 [{id: a3, name: orders-3, clusterID: c1, state: confirmed}]}
    pods: *one-down
  expect: allow
- name: a new voter beside a removed one
  <<: *new-pod
  live:
    etcd: {spec: {replicas: 3}, status: {scaleOperation: *scale-in, removedMembers: *removed3}}
    pods: [*p0, *p1, *down2, *p3, {metadata: {name: orders-4}, status: *up}]
  expect: deny
- name: a new voter with the name of a removed one
  <<: *new-pod
  live:
    etcd: {spec: {replicas: 3}, status: {scaleOperation: {type: ScalingOut, from: 3, to: 5}, removedMembers: *removed3}}
    pods: *one-down
  expect: deny
- name: a surplus pod beside more voters than the spec wants
  <<: *new-pod
  live: {etcd: {spec: {replicas: 3}, status: {members: [*m0, *m1, *m2, {<<: *m2, id: a4, name: orders-4}]}}, pods: *one-down}
  expect: allow
- {<<: *new-pod, name: a cluster that has not formed, live: {etcd: {status: {clusterID: null}}, pods: *one-down}, expect: allow}
- name: the second member of three
  old: {metadata: {name: orders-1}}
  live: {etcd: {spec: {replicas: 3}, status: {members: [*m0]}}, pods: [*p0, *p1]}
  expect: deny
- name: the second member of two
  old: {metadata: {name: orders-1}}
  live: {etcd: {spec: {replicas: 2}, status: {members: [*m0]}}, pods: [*p0, *p1]}
  expect: allow
- {<<: *new-pod, name: an Etcd that is being deleted, live: {etcd: {metadata: {deletionTimestamp: *now}}, pods: *one-down}, expect: allow}
- name: the first new voter beside two of a source
  live: {etcd: {status: {members: [*source0, *source1]}}, pods: [*p0]}
  expect: allow
- name: the first new voter beside an unhealthy one of a source
  live: {etcd: {status: {members: [*source0, {<<: *source1, healthy: false}]}}, pods: [*p0]}
  expect: deny
- name: a foreign voter has the name of the new one
  <<: *new-pod
  live:
    etcd:
      status:
        members: [*m0, *m1, {<<: *source0, name: orders-3, healthy: false}]
        foreignMembers: [{id: b0, role: voter, reachability: Unknown}]
    pods: [*p0, *p1, *p3]
  expect: deny
- name: the PVC of a learner while a voter is down
  resource: v1/persistentvolumeclaims
  old: {metadata: {name: data-orders-4}, status: {phase: Bound, conditions: null}}
  live: {pods: [*p0, *p1, *down2, {<<: *stopping3, status: *up}, {metadata: {name: orders-4}, status: *down}]}
  expect: allow
