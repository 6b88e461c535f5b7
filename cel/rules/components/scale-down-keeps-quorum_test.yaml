rule: scale-down-keeps-quorum
x-status:
- &up {conditions: [{type: Ready, status: 'True', lastTransitionTime: '2030-01-01T11:00:00Z'}]}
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
x-unknown: &unknown {status: {membersCheckedAt: null}}
x-leaderless: &leaderless
  status:
    membersCheckedAt: null
    podsCheckedAt: '2030-01-01T12:00:00Z'
    pods: [&first {name: etcd-0, uid: p0, answer: NoLeader, steady: true}, {<<: *first, name: etcd-1, uid: p1}]
x-policy: &delete {persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}}
defaults:
  old: {metadata: {name: etcd}, spec: {replicas: 3}}
  patch: {spec: {replicas: 1}}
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
    Scaling StatefulSet etcd to 1 is refused: ExternalEtcd milvus would keep 1 of 3 voters, and needs 2 for its quorum. Remove the
    members from etcd first, with "etcdctl member remove a1" and "etcdctl member remove a2". To go ahead anyway, first run
    "kubectl annotate -n default statefulset/etcd quorate.dev/skip-protection=true". (scale-down-keeps-quorum)
cases:
- {name: from three to one, expect: deny}
- {name: through the scale subresource, subresource: scale, expect: deny}
- {name: from three to two, patch: {spec: {replicas: 2}}, expect: allow}
- {name: a scale-out while the members are unknown, patch: {spec: {replicas: 5}}, live: {external: *leaderless}, expect: allow}
- {name: with the override, old: {metadata: {annotations: {quorate.dev/skip-protection: 'true'}}}, subresource: scale, expect: allow}
- name: to two while one of those is down
  patch: {spec: {replicas: 2}}
  live: {external: {status: {members: [*sick0, *m1, *m2]}}}
  expect: deny
  messageContains: to 2 is refused
- name: to two while one of those is reserved
  patch: {spec: {replicas: 2}}
  reservations: [{member: etcd-1, description: The deletion of pod etcd-1 was admitted.}]
  expect: deny
  messageContains: at a time. The deletion of pod etcd-1 was admitted. To go
- {name: other ordinals, patch: {spec: {replicas: 3, ordinals: {start: 2}}}, expect: deny, messageContains: would keep 1 of 3}
- {name: ordinals that leave out one pod, patch: {spec: {replicas: 3, ordinals: {start: 1}}}, expect: allow}
- name: to zero beside a quorum outside
  patch: {spec: {replicas: 0}}
  old: {spec: {replicas: 1}}
  live: {external: {status: {members: [*m0, *outside0, *outside1]}}, statefulSet: {spec: {replicas: 1}}, pods: [*p0]}
  expect: allow
- {name: a scale-out that no member has joined is taken back, live: {external: {status: {members: [*m0]}}}, expect: allow}
- name: a scale-out that the status has not seen is taken back
  live: {external: {status: {members: [*m0], statefulSet: {replicas: 1}}}}
  expect: deny
  messageContains: &joining has pods that are not among its voters, but may be joining. Try again later.
- name: pods without a known member
  live: {external: {status: {membersCheckedAt: null, members: null}}}
  expect: deny
  messageContains: does not know its members
- {name: to zero with a quorum, patch: {spec: {replicas: 0}}, expect: deny, messageContains: would keep 0 of 3}
- {name: to zero without a quorum, patch: {spec: {replicas: 0}}, live: {external: *leaderless}, expect: allow}
- name: to one without a quorum
  live: {external: *leaderless}
  expect: deny
  messageContains: &unknown-message >-
    is refused: ExternalEtcd milvus does not know its members. It can be scaled only to 0, once the quorum is lost and if the PVCs stay. To
- name: to zero with a policy that deletes the PVCs
  old: {spec: *delete}
  patch: {spec: {replicas: 0}}
  live: {external: *leaderless}
  expect: deny
  messageContains: &loss The data of the stopped members would be deleted.
- name: to zero with a Terminating PVC
  patch: {spec: {replicas: 0}}
  live: {external: *leaderless, pvcs: [*c0, *c1, {metadata: {name: disk-etcd-2, deletionTimestamp: *now}}]}
  expect: deny
  messageContains: *loss
- name: that policy is set while the pods are stopping
  old: {spec: {replicas: 0}}
  patch: {spec: {<<: *delete, replicas: 0}}
  live: {external: *leaderless, statefulSet: {spec: {replicas: 0}}}
  expect: deny
  messageContains: *loss
- name: an update of a stopped StatefulSet that has that policy
  old: {spec: {<<: *delete, replicas: 0}}
  patch: {spec: {replicas: 1}}
  live: {external: *leaderless, statefulSet: {spec: {replicas: 0}}}
  expect: allow
- name: a scale-out from zero
  old: {spec: {replicas: 0}}
  live: {external: *leaderless, statefulSet: {spec: {replicas: 0}}, pods: []}
  expect: allow
- {name: to zero without the password, patch: {spec: {replicas: 0}},
  live: {external: *unknown}, expect: deny, messageContains: *unknown-message}
- {name: to zero with one ready pod, patch: {spec: {replicas: 0}}, live: {external: *unknown, pods: [*p0]}, expect: allow}
- name: to zero with two ready pods
  patch: {spec: {replicas: 0}}
  live: {external: *unknown, pods: [*p0, *p1]}
  expect: deny
  messageContains: *unknown-message
- name: to zero while voters outside may have a quorum
  old: {spec: {replicas: 1}}
  patch: {spec: {replicas: 0}}
  live: {external: {status: {membersCheckedAt: null, members: [*m0, *outside0, *outside1]}}, statefulSet: {spec: {replicas: 1}}, pods: [*p0]}
  expect: deny
  messageContains: *unknown-message
- {name: to zero with unready pods and a quorum, patch: {spec: {replicas: 0}}, live: {pods: []}, expect: deny, messageContains: keep 0 of 3}
- name: the volumes of pods that are no members would be deleted
  old: {spec: *delete}
  live: {external: {status: {members: [*m0]}}}
  expect: deny
  messageContains: *loss
- name: a smaller StatefulSet takes over the pods
  old: {spec: {replicas: 1}}
  live: {statefulSet: null}
  expect: deny
  messageContains: a2". To go ahead anyway, give it the annotation quorate.dev/skip-protection=true. (scale-down-keeps-quorum)
- {name: a smaller StatefulSet finds no pods, old: {spec: {replicas: 1}},
  live: {external: *leaderless, statefulSet: null, pods: []}, expect: allow}
- {name: the pods are missing for a moment, live: {pods: [*p0]}, expect: deny}
- name: to zero with two ready pods of four
  old: {spec: {replicas: 4}}
  patch: {spec: {replicas: 0}}
  live:
    external: {status: {membersCheckedAt: null, members: null}}
    statefulSet: {spec: {replicas: 4}}
    pods: [*p0, *p1]
  expect: allow
- name: to zero while no pod is ready, and the manager is blind
  patch: {spec: {replicas: 0}}
  live:
    external: *unknown
    pods: [&unready {metadata: {name: etcd-0}, status: {containerStatuses: [{name: etcd, state: {running: {}}}]}},
      {<<: *unready, metadata: {name: etcd-1}}]
  expect: allow
- name: to two while the members are unknown
  patch: {spec: {replicas: 2}}
  live: {external: *unknown}
  expect: deny
  messageContains: *unknown-message
- name: from two to one
  old: {spec: {replicas: 2}}
  live: {external: {status: {members: [*m0, *m1], statefulSet: {replicas: 2}}}, statefulSet: {spec: {replicas: 2}}, pods: [*p0, *p1]}
  expect: deny
  messageContains: Remove the members from etcd first, with "etcdctl member remove a1". To go
- name: the manager has not answered the webhook's notice
  live: {external: {status: {notice: {id: a, at: *now}}}}
  expect: deny
  messageContains: ExternalEtcd milvus has not checked its members since this request. Try again.
- {name: the manager has answered, live: {external: {status: {notice: {id: a, at: *now, checked: true}}}}, expect: deny}
- name: the volume of a pod with other data would be deleted
  old: {spec: *delete}
  patch: {spec: {replicas: 2}}
  live: {external: {status: {pods: [{name: etcd-2, answer: None, diverged: true}]}}}
  expect: deny
  messageContains: has pods with the data of different clusters. The data of the stopped members would be deleted.
- name: a voter and a former member
  live: {external: {status: {members: [*m0, *m1]}}}
  expect: deny
  messageContains: *joining
- name: a pod that an outdated list does not have, while the members are unknown
  patch: {spec: {replicas: 2}}
  live: {external: {status: {membersCheckedAt: null, members: [*m0, *m1, {<<: *m2, role: learner}]}}}
  expect: deny
  messageContains: *unknown-message
- name: the volumes of members that a hook has removed would be deleted
  old: {spec: *delete}
  live: {external: {status: {members: [*m0]}}, pods: [*p0, {metadata: {name: etcd-1}}, {metadata: {name: etcd-2}}]}
  expect: allow
