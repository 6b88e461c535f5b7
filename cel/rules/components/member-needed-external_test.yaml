rule: member-needed
x-status:
- &up {conditions: [{type: Ready, status: 'True'}]}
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
  messageContains: 'is refused: ExternalEtcd milvus could lose data, because its other voters do not form a quorum without this member. Wait'
x-unknown: &unknown {status: {membersCheckedAt: null}}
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
        members: [*m0, *m1, *m2]
        statefulSet: {replicas: 3, selector: app=etcd, claimTemplates: [disk]}
    statefulSet: {metadata: {name: etcd, generation: 1}, spec: {replicas: 3}, status: {observedGeneration: 1, updateRevision: r1}}
    pods: [*p0, *p1, *p2]
    pvcs: [*c0, *c1, *c2]
  message: >-
    Deleting pod etcd-0 is refused: ExternalEtcd milvus would lose its quorum, because other voters are unhealthy, starting or being
    deleted. Wait until the ExternalEtcd is Ready, and disrupt one member at a time. To go ahead anyway, first run
    "kubectl annotate -n default pod/etcd-0 quorate.dev/skip-protection=true". (member-needed)
cases:
- {name: one pod of a chart's three, expect: allow}
- {name: a member is down behind a ready pod, live: {external: {status: {members: [*m0, *m1, *sick2]}}}, expect: deny}
- {name: the pod of the member that is down, live: {external: {status: {members: [*sick0, *m1, *m2]}}, pods: [*p0, *p1]}, expect: allow}
- {name: a new pod that the status does not know yet, live: {pods: [*p0, *p1, *new2]}, expect: deny}
- {name: a new pod whose member has not been added again, live: {external: {status: {members: [*m0, *m1]}}}, expect: deny}
- name: the pod without a member
  live: {external: {status: {members: [*m1]}}}
  expect: allow
- name: a scale-out whose members may vote already
  live: {statefulSet: {spec: {replicas: 4}}}
  expect: deny
- name: another pod is reserved
  reservations: [{member: etcd-1, description: The eviction of pod etcd-1 was admitted.}]
  expect: deny
  messageContains: at a time. The eviction of pod etcd-1 was admitted. To go ahead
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
- {name: the status is outdated, now: '2030-01-01T12:01:00Z', live: {pods: [*p0]}, expect: allow}
- name: one of two replicas
  live: {external: {status: {members: [*m0, *m1]}}, statefulSet: {spec: {replicas: 2}}, pods: [*p0, *p1]}
  expect: allow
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
  live: {pods: [*p0]}
  expect: allow

- {name: a rolling update, user: *controller, live: {statefulSet: {status: {updateRevision: r2}}, pods: [*p0, *p1, *new2]}, expect: deny}
- {name: its first step, user: *controller, live: {statefulSet: {metadata: {generation: 2}}, pods: [*p0, *p1]}, expect: deny}
- name: a rolling update with the override
  user: *controller
  live: {statefulSet: {metadata: {generation: 2, annotations: {quorate.dev/skip-protection: 'true'}}}, pods: [*p0]}
  expect: allow
- {name: a pod that has failed, user: *controller, live: {pods: [*p0]}, expect: allow}
- {name: the garbage collector, user: {name: 'system:kube-controller-manager'}, live: {statefulSet: null, pods: [*p0]}, expect: allow}

- {<<: *pvc, name: one PVC of a chart's three, expect: allow}
- {<<: *pvc, name: a PVC while a member is down, live: {external: {status: {members: [*m0, *m1, *sick2]}}}, expect: deny}
- <<: *pvc
  name: a PVC while the members are unknown
  live: {external: *unknown}
  expect: deny
  messageContains: could lose data, because it has no quorum or its members are unknown. Wait
- <<: *pvc
  name: voters outside count only while they are known
  live: {external: {status: {membersCheckedAt: null, members: [*m0, *outside0, *outside1]}}, statefulSet: {spec: {replicas: 1}}}
  expect: deny
  messageContains: members are unknown
- {<<: *pvc, name: a PVC of no known voter without a quorum, live: {external: {status: {members: [*m1]}}, pods: [*p1]}, expect: deny}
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
  messageContains: without this member. The data of this pod would not outlast it. Wait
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
    pods:
    - *p0
    - *p1
    - <<: *p2
      status: {conditions: [&scheduled {type: PodScheduled, status: 'True', lastTransitionTime: &earlier '2030-01-01T11:59:59Z'},
        {type: Ready, status: 'False', lastTransitionTime: *earlier}]}
  expect: allow
- name: another member's probe has failed since it was found healthy
  live: {pods: [*p0, *p1, {<<: *p2, status: {conditions: [*scheduled, {type: Ready, status: 'False', lastTransitionTime: *now}]}}]}
  expect: deny
- {name: another pod has never been ready, live: {pods: [*p0, *p1, {<<: *p2, status: {conditions: [{type: Ready, status: 'False'}]}}]}, expect: deny}
- {name: an orphaned pod whose neighbour is no member, live: {external: {status: {members: [*m0, *m1]}}, statefulSet: null}, expect: deny}
