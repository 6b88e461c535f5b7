rule: member-needed
x-status:
- &up {conditions: [{type: Ready, status: 'True', lastTransitionTime: '2030-01-01T11:00:00Z'}]}
- &down {conditions: [{type: Ready, status: 'False'}]}
- &just-up {conditions: [{type: Ready, status: 'True', lastTransitionTime: '2030-01-01T11:59:30Z'}]}
- &running {<<: *down, containerStatuses: [{name: etcd, state: {running: {}}}]}
x-members:
- &m0 {id: a0, name: first, role: voter, healthy: true, pod: etcd-0, podUID: p0}
- &m1 {id: a1, name: second, role: voter, healthy: true, pod: etcd-1, podUID: p1}
- &m2 {id: a2, name: third, role: voter, healthy: true, pod: etcd-2, podUID: p2}
- &sick0 {id: a0, name: first, role: voter, healthy: false, pod: etcd-0}
- &sick1 {id: a1, name: second, role: voter, healthy: false, pod: etcd-1}
- &sick2 {id: a2, name: third, role: voter, healthy: false, pod: etcd-2}
- &outside0 {id: b0, name: etcd-0, role: voter, healthy: true}
- &outside1 {id: b1, name: old-1, role: voter, healthy: true}
x-pods:
- &p0 {metadata: {name: etcd-0, uid: p0}, spec: {nodeName: node-a}, status: *up}
- &p1 {metadata: {name: etcd-1, uid: p1}, spec: {nodeName: node-b}, status: *up}
- &p2 {metadata: {name: etcd-2, uid: p2}, spec: {nodeName: node-c}, status: *up}
- &new2 {<<: *p2, metadata: {name: etcd-2, uid: new}}
x-pvcs:
- &c0 {metadata: {name: disk-etcd-0}, spec: {volumeName: volume-0}}
- &c1 {metadata: {name: disk-etcd-1}, spec: {volumeName: volume-1}}
- &c2 {metadata: {name: disk-etcd-2}}
x-pvc: &pvc
  resource: v1/persistentvolumeclaims
  old: {metadata: {name: disk-etcd-0}, status: {phase: Bound, conditions: null}}
  messageContains: 'is refused: ExternalEtcd milvus could lose data, because its other voters do not form a quorum without this member. Dis'
x-unknown: &unknown {status: {membersCheckedAt: null}}
x-blind: &blind
  expect: deny
  messageContains: cannot see its members, and too few other pods have answered, or have been ready for 30 seconds. Disrupt
x-controller: &controller {name: 'system:serviceaccount:kube-system:statefulset-controller'}
defaults:
  operation: DELETE
  old: {metadata: {name: etcd-0, uid: p0, labels: {controller-revision-hash: r1}}, status: *up}
  live:
    external:
      metadata: {name: milvus}
      spec: {statefulSetRef: {name: etcd}}
      status:
        membersCheckedAt: &now '2030-01-01T12:00:00Z'
        podsCheckedAt: *now
        members: [*m0, *m1, *m2]
        statefulSet: {replicas: 3, selector: app=etcd, claimTemplates: [disk]}
    statefulSet: {metadata: {name: etcd, generation: 1}, spec: {replicas: 3}, status: {observedGeneration: 1, updateRevision: r1}}
    pods: [*p0, *p1, *p2]
    pvcs: [*c0, *c1, *c2]
  message: >-
    Deleting pod etcd-0 is refused: ExternalEtcd milvus would lose its quorum, because other voters are unhealthy, silent, starting or being
    deleted. Disrupt one member at a time. If the ExternalEtcd does not become Ready, run "quorate status -n default externaletcd/milvus".
    To go ahead anyway, first run
    "kubectl annotate -n default pod/etcd-0 quorate.dev/skip-protection=true". (member-needed)
cases:
- {name: one pod of a chart's three, expect: allow}
- {name: a member is down behind a ready pod, live: {external: {status: {members: [*m0, *m1, *sick2]}}}, expect: deny}
- name: the unready pod of the member that is down
  old: {status: *running}
  live: {external: {status: {members: [*sick0, *m1, *m2]}}, pods: [*p0, *p1]}
  expect: allow
- name: the unready pod of a healthy member that the quorum needs
  old: {status: *running}
  live: {external: {status: {members: [*m0, *m1, *sick2]}}}
  expect: deny
- {name: a ready pod that does not answer, live: {external: {status: {members: [*sick0, *m1, *m2]}}}, expect: allow}
- {name: one of two ready pods that do not answer, live: {external: {status: {members: [*sick0, *m1, *sick2]}}}, expect: deny}
- name: one of two unready pods that do not answer, although a quorum has given the member list
  old: {status: *running}
  live: {external: {status: {members: [*sick0, *m1, *sick2]}}, pods: [*p1, {<<: *p2, status: *running}]}
  expect: deny
- name: any pod once the other two are gone
  live: {pods: [*p0]}
  expect: allow
- {name: a new pod that the status does not know yet, live: {pods: [*p0, *p1, *new2]}, expect: deny}
- {name: a new pod whose member has not been added again, live: {external: {status: {members: [*m0, *m1]}}}, expect: deny}
- name: the pod without a member
  old: {status: *down}
  live: {external: {status: {members: [*m1]}}}
  expect: allow
- name: a scale-out whose members may vote already
  live: {statefulSet: {spec: {replicas: 4}}}
  expect: deny
- name: another pod is reserved
  reservations: [{member: etcd-1, description: The eviction of pod etcd-1 was admitted.}]
  expect: deny
  messageContains: milvus". The eviction of pod etcd-1 was admitted. To go ahead
- name: voters outside the StatefulSet make up the quorum
  live: {external: {status: {members: [*m0, *m1, *sick2, *outside0, *outside1]}}}
  expect: allow
- name: one replica beside two voters outside, of which one is down
  live: {external: {status: {members: [*m0, *outside0, {<<: *outside1, healthy: false}]}}, statefulSet: {spec: {replicas: 1}}, pods: [*p0]}
  expect: deny
- name: one replica beside four voters outside, of which one is down
  live:
    external: {status: {members: [*m0, *outside0, *outside1, {<<: *outside1, id: b2}, {<<: *outside1, id: b3, healthy: false}]}}
    statefulSet: {spec: {replicas: 1}}
    pods: [*p0]
  expect: allow
- {name: no member has responded for a moment, live: {external: {status: {members: [*sick0, *sick1, *sick2]}}}, expect: deny}
- {name: the members are unknown, live: {external: *unknown}, expect: allow}
- {<<: *blind, name: the members are unknown and a pod is missing, live: {external: *unknown, pods: [*p0, *p1]}}
- {<<: *blind, name: another pod has just become ready, live: {external: *unknown, pods: [*p0, *p1, {<<: *p2, status: *just-up}]}}
- {<<: *blind, name: a pod is reserved meanwhile, live: {external: *unknown}, reservations: [{member: etcd-1, description: Gone.}]}
- {<<: *blind, name: the status is outdated, now: '2030-01-01T12:01:00Z', live: {pods: [*p0, *p1]}}
- {name: the members have never been known, live: {external: {status: {membersCheckedAt: null, members: null}}}, expect: allow}
- <<: *blind
  name: a second pod of five while the members are unknown
  live:
    external: *unknown
    statefulSet: {spec: {replicas: 5}}
    pods: [*p0, *p1, *p2, &p3 {metadata: {name: etcd-3}, status: *up}]
    pvcs: &five [*c0, *c1, *c2, {metadata: {name: disk-etcd-3}}, {metadata: {name: disk-etcd-4}}]
- name: one pod of five while the members are unknown
  live: {external: *unknown, statefulSet: {spec: {replicas: 5}},
    pods: [*p0, *p1, *p2, *p3, {metadata: {name: etcd-4}, status: *up}], pvcs: *five}
  expect: allow
- name: a second pod of five that the others can spare
  live:
    external: {status: {members: [*m0, *m1, *m2, {<<: *m2, id: a3, pod: etcd-3, podUID: p3}]}}
    statefulSet: {spec: {replicas: 5}}
    pods: [*p0, *p1, *p2, {<<: *p3, metadata: {name: etcd-3, uid: p3}}]
    pvcs: *five
  expect: allow
- {name: an unready pod while the members are unknown, old: {status: *running}, live: {external: *unknown, pods: [*p1]}, expect: allow}
- <<: *blind
  name: the only ready pod beside two that run unseen
  live: {external: *unknown, pods: [{<<: *p1, status: *running}, {<<: *p2, status: *running}]}
- name: a ready pod once the other two report no leader
  live:
    external:
      status:
        membersCheckedAt: null
        pods: [&leaderless {name: etcd-1, uid: p1, answer: NoLeader, steady: true}, {<<: *leaderless, name: etcd-2, uid: p2}]
  expect: allow
- <<: *blind
  name: the only pod that is left has a leader
  live: {external: {status: {membersCheckedAt: null, pods: [{name: etcd-0, uid: p0, answer: Denied}]}}, pods: [*p0]}
- name: a pod with the old CA, beside an updated one that cannot join
  live: &renewal
    external:
      status:
        membersCheckedAt: null
        pods:
        - &untrusted {name: etcd-0, uid: p0, answer: None, untrusted: true}
        - {<<: *untrusted, name: etcd-1, uid: p1}
        - &stranded {<<: *leaderless, name: etcd-2, uid: p2}
    statefulSet: {status: {updateRevision: r2}}
    pods: [*p0, *p1, {<<: *p2, metadata: {name: etcd-2, uid: p2, labels: {controller-revision-hash: r2}}}]
  expect: allow
- {<<: *blind, name: that pod without a rolling update, live: {<<: *renewal, pods: [*p0, *p1, *p2]}}
- <<: *blind
  name: that pod beside one that is silent for another reason
  live: {<<: *renewal, external: {status: {membersCheckedAt: null, pods: [*untrusted, *stranded]}}}
- name: the last copy of data without a quorum
  live: {external: *unknown, pods: [*p0], pvcs: [{metadata: {name: disk-etcd-0, deletionTimestamp: *now}}]}
  expect: deny
  messageContains: The data of this pod would not outlast it.
- name: one of two replicas
  live: {external: {status: {members: [*m0, *m1]}}, statefulSet: {spec: {replicas: 2}}, pods: [*p0, *p1]}
  expect: allow
- name: the ready pod of a second replica that is no member
  live: {external: {status: {members: [*m1]}}, statefulSet: {spec: {replicas: 2}}, pods: [*p0, *p1]}
  expect: deny
- name: one of two replicas while the other is new
  live: {external: {status: {members: [*m0]}}, statefulSet: {spec: {replicas: 2}}, pods: [*p0, *p1]}
  expect: deny
- {name: a scale-down is stopping another pod, live: {statefulSet: {spec: {replicas: 2}}}, expect: deny}
- {name: the pod that a scale-down stops, live: {statefulSet: {spec: {replicas: 0}}}, expect: allow}
- {name: a pod below the first ordinal, live: {statefulSet: {spec: {ordinals: {start: 1}}}, pods: [*p0, *p1]}, expect: allow}
- {name: the last ordinal is wanted, old: {metadata: {name: etcd-2, uid: p2}}, live: {pods: [*p0, *p2]}, expect: deny, messageContains: etcd-2}
- name: the StatefulSet was deleted without its pods
  live: {statefulSet: null, pods: [*p0, *p1]}
  expect: deny
- {name: one orphaned pod of three, live: {statefulSet: null}, expect: allow}
- name: an eviction of a pod with the override
  old: {metadata: {annotations: {quorate.dev/skip-protection: 'true'}}}
  live: {pods: [*p0, *p1]}
  expect: allow

- {name: a rolling update, user: *controller, live: {statefulSet: {status: {updateRevision: r2}}, pods: [*p0, *p1, *new2]}, expect: deny}
- {name: its first step, user: *controller, live: {statefulSet: {metadata: {generation: 2}}, pods: [*p0, *p1]}, expect: deny}
- name: a rolling update with the override
  user: *controller
  live: {statefulSet: {metadata: {generation: 2, annotations: {quorate.dev/skip-protection: 'true'}}}, pods: [*p0, *p1]}
  expect: allow
- {name: a pod that has failed, user: *controller, live: {pods: [*p0, *p1]}, expect: allow}
- {name: the garbage collector, user: {name: 'system:kube-controller-manager'}, live: {statefulSet: null, pods: [*p0, *p1]}, expect: allow}

- {<<: *pvc, name: one PVC of a chart's three, expect: allow}
- {<<: *pvc, name: a PVC while a member is down, live: {external: {status: {members: [*m0, *m1, *sick2]}}}, expect: deny}
- <<: *pvc
  name: a PVC while the members are unknown
  live: {external: *unknown}
  expect: deny
  messageContains: could lose data, because it has no quorum or its members are unknown. Disrupt
- <<: *pvc
  name: voters outside count only while they are known
  live: {external: {status: {membersCheckedAt: null, members: [*m0, *outside0, *outside1]}}, statefulSet: {spec: {replicas: 1}}}
  expect: deny
  messageContains: members are unknown
- {<<: *pvc, name: the PVC of a member that a hook has removed,
  live: {external: &alone {status: {members: [*m1]}}, pods: [*p1]}, expect: allow}
- {<<: *pvc, name: that PVC while its pod is ready, live: {external: *alone}, expect: deny}
- {<<: *pvc, name: that PVC right after a scale-out,
  live: {external: *alone, statefulSet: {spec: {replicas: 4}}, pods: [*p1]}, expect: deny}
- {<<: *pvc, name: that PVC while the voters have no quorum,
  live: {external: {status: {members: [*m1, *sick2]}}, pods: [*p1]}, expect: deny}
- {<<: *pvc, name: that PVC beside a healthy voter outside,
  live: {external: {status: {members: [*m1, *outside0]}}, pods: [*p1]}, expect: allow}
- <<: *pvc
  name: that PVC while a voter without a pod is down
  live: {external: {status: {members: [*m1, *outside0, {<<: *outside1, healthy: false}]}}, pods: [*p1]}
  expect: deny
- <<: *pvc
  name: the PVC of a voter that is down, while a fourth may have joined
  live:
    external: {status: {members: [*sick0, *m1, *m2], statefulSet: {replicas: 4}}}
    statefulSet: {spec: {replicas: 4}}
    pods: [*p1, *p2]
  expect: deny
- {<<: *pvc, name: a PVC that a scale-down has left, old: {metadata: {name: disk-etcd-3}, status: {phase: Bound}}, expect: allow}
- <<: *pvc
  name: the second PVC of another member is missing
  live:
    external: {status: {statefulSet: {claimTemplates: [disk, wal]}}}
    pvcs: [*c0, *c1, *c2, {metadata: {name: wal-etcd-0}}, {metadata: {name: wal-etcd-1}}]
  expect: deny
- <<: *pvc
  name: a member's second PVC
  old: {metadata: {name: wal-etcd-0}, status: {phase: Bound}}
  live:
    external: {status: {statefulSet: {claimTemplates: [disk, wal]}}}
    pvcs: [*c0, *c1, *c2, {metadata: {name: wal-etcd-0}}, {metadata: {name: wal-etcd-1}}]
  expect: deny
- <<: *pvc
  name: a PersistentVolume beside a Terminating PVC
  resource: v1/persistentvolumes
  old: {metadata: {name: volume-0}, status: {phase: Bound, conditions: null}}
  live: {pvcs: [*c0, *c1, {metadata: {name: disk-etcd-2, deletionTimestamp: *now}}]}
  expect: deny
  messageContains: 'Deleting PersistentVolume volume-0 is refused: ExternalEtcd default/milvus could lose data'
- name: the only pod has no persistent volume
  live:
    external: {status: {members: [*m0], statefulSet: {ephemeral: true, claimTemplates: null}}}
    statefulSet: {spec: {replicas: 1}}
    pods: [*p0]
  expect: deny
  messageContains: without this member. The data of this pod would not outlast it. Disrupt
- {name: one of three pods without volumes, live: {external: {status: {statefulSet: {ephemeral: true, claimTemplates: null}}}}, expect: allow}
- name: a pod without a volume that has never run
  old: {status: {phase: Pending, conditions: null}}
  live: {external: {status: {membersCheckedAt: null, statefulSet: {ephemeral: true, claimTemplates: null}}}}
  expect: allow
- <<: *pvc
  name: the PersistentVolume of a member's second PVC
  resource: v1/persistentvolumes
  old: {metadata: {name: volume-0}, status: {phase: Bound, conditions: null}}
  live:
    external: {status: {statefulSet: {claimTemplates: [disk, wal]}}}
    pvcs: [*c0, *c1, *c2, {metadata: {name: wal-etcd-0}}, {metadata: {name: wal-etcd-1}}]
  expect: deny
  messageContains: Deleting PersistentVolume volume-0 is refused

- name: another member was found healthy after its probe failed
  live:
    external: {status: {pods: [&steady2 {name: etcd-2, uid: p2, answer: Member, steady: true}]}}
    pods: &failed-probe
    - *p0
    - *p1
    - <<: *p2
      status: {conditions: [&scheduled {type: PodScheduled, status: 'True', lastTransitionTime: &earlier '2030-01-01T11:59:59Z'},
        {type: Ready, status: 'False', lastTransitionTime: *earlier}]}
  expect: allow
- name: a temporary etcd has answered in another pod
  live: {external: {status: {pods: [{<<: *steady2, steady: false}]}}, pods: *failed-probe}
  expect: deny
- name: another pod's etcd has restarted since it was found healthy
  live: {external: {status: {pods: [*steady2]}},
    pods: [*p0, *p1, {<<: *p2, status: {<<: *up, containerStatuses: [{name: etcd, restartCount: 1}]}}]}
  expect: deny
- name: another member's probe has failed since it was found healthy
  live:
    external: {status: {pods: [*steady2]}}
    pods: [*p0, *p1, {<<: *p2, status: {conditions: [*scheduled, {type: Ready, status: 'False', lastTransitionTime: *now}]}}]
  expect: deny
- {name: another pod has never been ready, live: {pods: [*p0, *p1, {<<: *p2, status: {conditions: [{type: Ready, status: 'False'}]}}]}, expect: deny}
- {name: an orphaned pod whose neighbour is no member, live: {external: {status: {members: [*m0, *m1]}}, statefulSet: null}, expect: deny}
