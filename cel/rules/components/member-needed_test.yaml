rule: member-needed
x-status:
- &up {conditions: [{type: PodScheduled, status: 'True'}, {type: Ready, status: 'True'}]}
- &down {conditions: [{type: PodScheduled, status: 'True'}, {type: Ready, status: 'False'}]}
- &connecting {<<: *down, containerStatuses: [{name: etcd, ready: true}, {name: guard, ready: false}]}
x-members:
- &m0 {id: a0, name: orders-0, role: voter, healthy: true}
- &m1 {id: a1, name: orders-1, role: voter, healthy: true}
- &m2 {id: a2, name: orders-2, role: voter, healthy: true}
- &sick0 {<<: *m0, healthy: false}
- &sick1 {<<: *m1, healthy: false}
- &sick2 {<<: *m2, healthy: false}
- &source0 {id: b0, name: old-orders-0, role: voter, healthy: true}
- &source1 {id: b1, name: orders-old-1, role: voter, healthy: true}
- &silent0 {<<: *sick0, unhealthySince: &outage '2030-01-02T15:00:00Z'}
x-outage: &no-quorum
  old:
    status:
      conditions:
      - &scheduled {type: PodScheduled, status: 'True', lastTransitionTime: &before '2030-01-01T00:00:00Z'}
      - {type: Ready, status: 'True', lastTransitionTime: *before}
x-pods:
- &p0 {metadata: {name: orders-0}, status: *up}
- &p1 {metadata: {name: orders-1}, status: *up}
- &p2 {metadata: {name: orders-2}, status: *up}
- &down2 {metadata: {name: orders-2}, status: *down}
- &witness2
  metadata: {name: orders-2}
  status: &without-quorum
    <<: *down
    containerStatuses: [{name: etcd, state: &running {running: {}}}, &guard {name: guard, state: *running}]
x-pvcs:
- &c0 {metadata: {name: data-orders-0}, spec: {volumeName: disk-0}}
- &c1 {metadata: {name: data-orders-1}, spec: {volumeName: disk-1}}
- &c2 {metadata: {name: data-orders-2}}
- &terminating0 {metadata: {name: data-orders-0, deletionTimestamp: &now '2030-01-02T15:04:05Z'}}
- &terminating2 {metadata: {name: data-orders-2, deletionTimestamp: *now}}
x-pvc: &pvc
  resource: v1/persistentvolumeclaims
  old: {metadata: {name: data-orders-0}, status: {phase: Bound, conditions: null}}
  message: >-
    Deleting PVC data-orders-0 is refused: Etcd orders could lose data, because its other voters do not form a quorum without this member. You can replace one PVC at a time in a Ready Etcd with three or more members. To delete all data, delete the Etcd first. (member-needed)
x-volume: &volume
  resource: v1/persistentvolumes
  old: {metadata: {name: disk-0}, status: {phase: Bound, conditions: null}}
  messageContains: 'Deleting PersistentVolume disk-0 is refused: Etcd default/orders could lose data'
x-silent: &silent
  now: *now
  old: {status: &silent-kubelet {conditions: [{type: Ready, status: 'False', lastTransitionTime: '2030-01-02T15:00:00Z'}]}}
  messageContains: >-
    to 0. The pod is not ready, but the manager has just seen its member healthy.
    To go ahead anyway, first run "kubectl annotate -n default pod/orders-0 quorate.dev/skip-protection=true". (member-needed)
x-last-copy: &last-copy
  expect: deny
  message: >-
    Deleting pod orders-0 is refused: its Terminating PVC would be deleted with it, and Etcd orders still needs that data. See the status of the Etcd for the next step. (member-needed)
defaults:
  operation: DELETE
  old: {metadata: {name: orders-0}, status: *up}
  live:
    etcd: {metadata: {name: orders}, spec: {replicas: 3}, status: {clusterID: c1, members: [*m0, *m1, *m2]}}
    pods: [*p0, *p1, *p2]
    pvcs: [*c0, *c1, *c2]
  message: >-
    Deleting pod orders-0 is refused: Etcd orders would lose its quorum, because other voters are unhealthy or being deleted. Wait until the Etcd is Ready, and delete one pod at a time. To stop all members, set spec.replicas of the Etcd to 0. (member-needed)
cases:
- {name: one pod of three, expect: allow}
- {name: another pod is not ready, live: {pods: [*p0, *p1, *down2]}, expect: deny}
- {name: another pod has no status yet, live: {pods: [*p0, *p1, {metadata: {name: orders-2}, status: {}}]}, expect: deny}
- {name: another pod is gone, live: {pods: [*p0, *p1]}, expect: deny}
- name: the second pod of a delete --all
  live: {pods: [*p0, *p1, {metadata: {name: orders-2, deletionTimestamp: *now}, status: *up}]}
  expect: deny
- {name: another PVC is Terminating, live: {pvcs: [*c0, *c1, *terminating2]}, expect: deny}
- {name: another member is unhealthy although its pod is ready, live: {etcd: {status: {members: [*m0, *m1, *sick2]}}}, expect: deny}
- {name: the manager reaches no member, live: {etcd: {status: {members: [*sick0, *sick1, *sick2]}}}, expect: allow}
- name: another member is about to be removed
  live: {etcd: {status: {removedMembers: [{id: a2, clusterID: c1, state: intended}]}}}
  expect: deny
- name: an earlier member was removed
  live: {etcd: {status: {removedMembers: [{id: f2, clusterID: c1, state: confirmed}]}}}
  expect: allow
- {name: another member rejoins as a learner, live: {etcd: {status: {members: [*m0, *m1, {<<: *m2, role: learner}]}}}, expect: deny}
- name: the learner's own pod
  live: {etcd: {status: {members: [{<<: *m0, role: learner}, *m1, *sick2]}}}
  expect: allow
- {name: a pod that is down, old: {status: *down}, live: {pods: [*down2]}, expect: allow}
- {name: a pod that is down beside a Terminating PVC, old: {status: *down}, live: {pvcs: [*c0, *c1, *terminating2]}, expect: allow}
- {name: a new pod that waits for a voter that is down, old: {status: *connecting}, live: {pods: [*p1, *down2]}, expect: deny}
- {name: a new pod that the others can spare, old: {status: *connecting}, live: {pods: [*p1, *p2]}, expect: allow}
- {name: a new pod without a quorum, old: {status: *connecting}, live: {pods: [*down2]}, expect: allow}
- name: a new pod whose member is unhealthy
  old: {status: *connecting}
  live: {etcd: {status: {members: [*sick0, *m1, *sick2]}}, pods: [*p1, *down2]}
  expect: allow
- name: a new pod before a restored cluster lists its members
  old: {status: *connecting}
  live: {etcd: {status: {members: null}}}
  expect: allow
- name: a pod that a user's sidecar keeps unready, with an old status
  old: {status: {<<: *down, containerStatuses: [{name: guard, ready: true}, {name: proxy, ready: false}]}}
  live: {pods: [*p1, *down2]}
  expect: allow
- {name: a pod that has no status yet, old: {status: {conditions: null}}, live: {pods: []}, expect: allow}
- {name: a Terminating pod by force, old: {metadata: {deletionTimestamp: *now}}, live: {pods: []}, expect: allow}
- {name: the only member's pod, live: {etcd: {spec: {replicas: 1}, status: {members: [*m0]}}}, expect: allow}
- {name: one pod of two, live: {etcd: {spec: {replicas: 2}, status: {members: [*m0, *m1]}}}, expect: allow}
- {name: the second pod of two, live: {etcd: {spec: {replicas: 2}, status: {members: [*m0, *m1]}}, pods: [*p0]}, expect: deny}
- name: one pod of five while another is down
  live:
    etcd: {spec: {replicas: 5}, status: {members: [*m0, *m1, *sick2, {<<: *m1, id: a3, name: orders-3}, {<<: *m1, id: a4, name: orders-4}]}}
    pods: [*p0, *p1, {metadata: {name: orders-3}, status: *up}, {metadata: {name: orders-4}, status: *up}]
    pvcs: [*c0, *c1, {metadata: {name: data-orders-3}}, {metadata: {name: data-orders-4}}]
  expect: allow
- {name: a pod beside the only voter, live: {etcd: {status: {members: [*m1]}}}, expect: allow}
- name: one of three own voters beside a pod that does not vote yet
  live: {pods: [*p0, *p1, *p2, {metadata: {name: orders-3}, status: *down}]}
  expect: allow
- name: a second pod of three beside two foreign voters
  live: {etcd: {status: {members: [*m0, *m1, *sick2, *source0, *source1]}}}
  expect: deny
- name: one pod of the two voters that a source has left
  live: {etcd: {status: {members: [*m0, *m1, *source0, *source1, {<<: *source1, id: b2}]}}}
  expect: deny
- name: members of a source count by their health
  live: {etcd: {status: {members: [*m0, *source0, {<<: *source1, healthy: false}]}}}
  expect: deny
- name: a foreign voter is about to be removed
  live: {etcd: {status: {members: [*m0, *m1, *m2, *source0], removedMembers: [{id: b0, clusterID: c1, state: intended}]}}}
  expect: deny
- name: a foreign voter whose health is unknown counts as down
  live: {etcd: {status: {members: [*sick0, *sick1, *sick2, {<<: *source0, healthy: false}]}}}
  expect: deny
- name: a foreign voter with the name of this pod
  live: {etcd: {status: {members: [*m0, *m1, *m2, {<<: *source0, name: orders-0}], foreignMembers: &b0 [{id: b0, role: voter, reachability: Reachable}]}}}
  expect: allow
- name: the pod of a removed member whose name a foreign voter has
  live: {etcd: {status: {members: [*m1, {<<: *source0, name: orders-0}], foreignMembers: *b0}}}
  expect: allow
- name: a foreign voter does not stand in for the pod that has its name
  live: {etcd: {status: {members: [*m0, *m1, *m2, {<<: *source0, name: orders-2}], foreignMembers: *b0}}, pods: [*p0, *p1]}
  expect: deny
- name: one pod of three beside three foreign voters
  live: {etcd: {status: {members: &six [*m0, *m1, *m2, *source0, *source1, {<<: *source1, id: b2}]}}}
  expect: allow
- name: one pod of three beside four foreign voters
  live: {etcd: {status: {members: [*m0, *m1, *m2, *source0, *source1, {<<: *source1, id: b2}, {<<: *source1, id: b3}]}}}
  expect: allow
- name: a second pod of three, while the other side may evict one of its three
  live: {etcd: {status: {members: *six}}, pods: [*p0, *p1]}
  expect: deny
- {<<: *pvc, name: a PVC whose data three foreign voters have, live: {etcd: {status: {members: *six}}, pods: [*p0, *p1]}, expect: allow}
- name: the deletion of another pod was admitted a moment ago
  reservations: &pod2 [{member: orders-2, description: The deletion of pod orders-2 was admitted.}]
  expect: deny
  message: >-
    Deleting pod orders-0 is refused: Etcd orders would lose its quorum, because other voters are unhealthy or being deleted.
    Wait until the Etcd is Ready, and delete one pod at a time. To stop all members, set spec.replicas of the Etcd to 0.
    The deletion of pod orders-2 was admitted. (member-needed)
- {name: a repeated request, reservations: &pod0 [{member: orders-0, description: Its own.}], expect: allow}
- {name: a repeated request after another pod has failed, reservations: *pod0, live: {pods: [*p0, *p1, *down2]}, expect: deny}
- {name: a pod that is down beside a reservation, old: {status: *down}, reservations: *pod2, expect: allow}
- name: a PVC beside a reservation
  resource: v1/persistentvolumeclaims
  old: {metadata: {name: data-orders-0}, status: {phase: Bound, conditions: null}}
  reservations: *pod2
  expect: deny
  messageContains: delete the Etcd first. The deletion of pod orders-2 was admitted.
- name: a dead pod that is still ready
  <<: *no-quorum
  live:
    etcd:
      status: &two-dead
        members: [*silent0, *sick1, *sick2]
        disks: [&dead0 {name: orders-0, state: Unknown}, &dead1 {name: orders-1, state: Unknown}, &log2 {name: orders-2, state: Log}]
    pods: &survivor [*p0, *p1, *witness2]
  expect: allow
- name: the second dead pod
  <<: *no-quorum
  live: {etcd: {status: *two-dead}, pods: [*p0, {metadata: {name: orders-1, deletionTimestamp: *now}, status: *up}, *witness2]}
  expect: allow
- {<<: *pvc, name: the PVC of a dead pod, live: {etcd: {status: *two-dead}, pods: *survivor}, expect: deny}
- name: the manager reaches no agent either
  <<: *no-quorum
  live: {etcd: {status: {<<: *two-dead, disks: [*dead0, *dead1, {name: orders-2, state: Unknown}]}}, pods: *survivor}
  expect: deny
- name: the agent of the pod answers
  <<: *no-quorum
  live: {etcd: {status: {<<: *two-dead, disks: [{name: orders-0, state: Log}, *dead1, *log2]}}, pods: [*p1, *witness2]}
  expect: deny
- name: another ready pod answers
  <<: *no-quorum
  live: {etcd: {status: {<<: *two-dead, disks: [*dead0, {name: orders-1, state: Log}, *log2]}}, pods: *survivor}
  expect: deny
- name: the witness is no voter
  <<: *no-quorum
  live: {etcd: {status: {<<: *two-dead, members: [*silent0, *sick1, {<<: *sick2, role: learner}]}}, pods: [*p0, *witness2]}
  expect: deny
- {<<: *no-quorum, name: the witness is gone, live: {etcd: {status: *two-dead}, pods: [*p0, *p1]}, expect: deny}
- name: the witness is being deleted
  <<: *no-quorum
  live: {etcd: {status: *two-dead}, pods: [*p0, *p1, {metadata: {name: orders-2, deletionTimestamp: *now}, status: *without-quorum}]}
  expect: deny
- name: the witness's etcd has crashed
  <<: *no-quorum
  live:
    etcd: {status: *two-dead}
    pods: [*p0, *p1, {metadata: {name: orders-2}, status: {<<: *down, containerStatuses: [{name: etcd, state: {waiting: {}}}, *guard]}}]
  expect: deny
- name: a voter is healthy despite the outdated disks
  <<: *no-quorum
  live: {etcd: {status: {<<: *two-dead, members: [*silent0, *m1, *sick2]}}, pods: *survivor}
  expect: deny
- name: the pod became ready after the outage began
  old: {status: {conditions: [*scheduled, {type: Ready, status: 'True', lastTransitionTime: *outage}]}}
  live: {etcd: {status: *two-dead}, pods: *survivor}
  expect: deny
- {name: the pod does not say since when it is ready, live: {etcd: {status: *two-dead}, pods: *survivor}, expect: deny}
- name: the start of the outage is unknown
  <<: *no-quorum
  live: {etcd: {status: {<<: *two-dead, members: [*sick0, *sick1, *sick2]}}, pods: *survivor}
  expect: deny
- {name: a pod after its PVC, live: {pvcs: [*terminating0, *c1, *c2]}, expect: allow}
- <<: *last-copy
  name: the last survivor's pod after its PVC
  old: {status: *down}
  live: {pods: [], pvcs: [*terminating0, *c1, *c2]}
- <<: *last-copy
  name: the only member's pod after its PVC
  live: {etcd: {spec: {replicas: 1}, status: {members: [*m0]}}, pvcs: [*terminating0]}
- {<<: *pvc, name: one PVC of three, expect: allow}
- {<<: *pvc, name: the second PVC of a delete --all, live: {pvcs: [*c0, *c1, *terminating2]}, expect: deny}
- {<<: *pvc, name: a PVC while another pod is down, live: {pods: [*p0, *p1, *down2]}, expect: deny}
- {<<: *pvc, name: a PVC while no member answers, live: {etcd: {status: {members: [*sick0, *sick1, *sick2]}}}, expect: deny}
- {<<: *pvc, name: the only member's PVC, live: {etcd: {spec: {replicas: 1}, status: {members: [*m0]}}}, expect: deny}
- {<<: *pvc, name: a PVC of a hibernated Etcd, live: {etcd: {spec: {replicas: 0}}, pods: []}, expect: deny}
- {<<: *pvc, name: a PVC before a restored cluster lists its members, live: {etcd: {status: {members: null}}}, expect: deny}
- {<<: *pvc, name: the PVC of an unhealthy member, live: {etcd: {status: {members: [*sick0, *m1, *m2]}}}, expect: allow}
- {<<: *pvc, name: the PVC of a removed member, live: {etcd: {status: {members: [*m1, *sick2]}}}, expect: allow}
- {<<: *pvc, name: that PVC beside the only voter, live: {etcd: {status: {members: [*sick2]}}}, expect: allow}
- {<<: *pvc, name: a kept PVC of a deleted Etcd, live: {etcd: null, pods: []}, expect: allow}
- {<<: *pvc, name: a kept PVC that keeps a new Etcd from forming, live: {etcd: {status: {clusterID: null, members: null}}}, expect: allow}
- {<<: *pvc, name: a PVC of an Etcd that is being deleted, live: {etcd: {metadata: {deletionTimestamp: *now}}, pods: []}, expect: allow}
- <<: *pvc
  name: a PVC without a volume
  old: {metadata: {name: data-orders-0}, status: {phase: Pending, conditions: null}}
  live: {pods: []}
  expect: allow
- {<<: *pvc, name: a Terminating PVC, old: {metadata: {name: data-orders-0, deletionTimestamp: *now}, status: {phase: Bound, conditions: null}}, live: {pods: []}, expect: allow}
- {name: another member has no PVC, live: {pvcs: [*c0, *c1]}, expect: deny}

# Volumes.
- {<<: *volume, name: one volume of three, expect: allow}
- {<<: *volume, name: a volume while another pod is down, live: {pods: [*p0, *p1, *down2]}, expect: deny}
- {<<: *volume, name: the second volume, live: {etcd: {status: {members: [*m0, *m1, {<<: *m2, volumeDeleted: true}]}}}, expect: deny}
- {<<: *volume, name: a volume that no PVC uses, old: {metadata: {name: disk-9}, status: {phase: Bound, conditions: null}}, live: {pods: []}, expect: allow}
- name: a pod while another PVC is Lost
  live: {pvcs: [*c0, *c1, {metadata: {name: data-orders-2}, status: &lost {phase: Lost}}]}
  expect: deny
- <<: *pvc
  name: a Lost PVC that the quorum needs
  old: {metadata: {name: data-orders-0}, status: {phase: Lost, conditions: null}}
  live: {pods: [*p0, *p1, *down2]}
  expect: deny
- name: the only member's pod, whose volume is Terminating
  old: {status: {phase: Running}}
  live: {etcd: &alone {spec: {replicas: 1}, status: {members: [{<<: *m0, volumeDeleted: true}]}}}
  expect: deny
  messageContains: its PersistentVolume was deleted and could not be mounted again
- {name: a Pending pod whose volume is gone, old: {status: {<<: *down, phase: Pending}}, live: {etcd: *alone}, expect: allow}
- {name: a running pod whose volume stays, old: {status: {phase: Running}}, live: {etcd: {spec: {replicas: 1}, status: {members: [*m0]}}}, expect: allow}
- name: a Terminating pod with a Terminating PVC
  old: {metadata: {deletionTimestamp: *now}}
  live: {pods: [], pvcs: [*terminating0]}
  expect: allow

# Pods whose kubelets are silent.
- <<: *silent
  name: a healthy member beside another that is unready
  live: {etcd: {status: {membersCheckedAt: '2030-01-02T15:03:06Z'}}, pods: &other-silent [*p1, *down2]}
  expect: deny
- {<<: *silent, name: a healthy member that the others can spare, live: {etcd: {status: {membersCheckedAt: *now}}}, expect: allow}
- {<<: *silent, name: a minute after the check, live: {etcd: {status: {membersCheckedAt: '2030-01-02T15:03:05Z'}}, pods: *other-silent}, expect: allow}
- {<<: *silent, name: a check by a wrong clock, live: {etcd: {status: {membersCheckedAt: '2030-01-02T15:05:05Z'}}, pods: *other-silent}, expect: allow}
- <<: *silent
  name: the manager has checked, and the member is down
  live: {etcd: {status: {membersCheckedAt: *now, members: [*sick0, *m1, *m2]}}, pods: *other-silent}
  expect: allow
- {<<: *silent, name: before the manager could check, now: '2030-01-02T15:00:19Z', live: {pods: *other-silent}, expect: deny}
- {<<: *silent, name: no manager has checked, now: '2030-01-02T15:00:20Z', live: {pods: *other-silent}, expect: allow}
- <<: *silent
  name: only another condition has just changed
  old: {status: {conditions: [{type: PodScheduled, status: 'True', lastTransitionTime: *now}]}}
  live: {pods: *other-silent}
  expect: allow
- {<<: *silent, name: a transition by a wrong clock, now: '2030-01-02T14:59:00Z', live: {pods: *other-silent}, expect: allow}
- {<<: *volume, name: the only member's volume, live: {etcd: {spec: {replicas: 1}, status: {members: [*m0]}}}, expect: deny}
- {<<: *pvc, name: a PVC beside a new member, live: {pods: [*p0, *p1, *p2, {metadata: {name: orders-3}, status: *down}]}, expect: allow}
- name: only a dead member has a log
  <<: *no-quorum
  live: {etcd: {status: {<<: *two-dead, disks: [*dead0, {name: orders-1, state: Log}]}}, pods: [*p0, *witness2]}
  expect: deny
