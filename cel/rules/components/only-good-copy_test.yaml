rule: only-good-copy
x-status:
- &up {conditions: [{type: PodScheduled, status: 'True'}, {type: Ready, status: 'True'}]}
- &down {conditions: [{type: PodScheduled, status: 'True'}, {type: Ready, status: 'False'}]}
- &connecting {<<: *down, containerStatuses: [{name: etcd, ready: true}, {name: guard, ready: false}]}
x-members:
- &m0 {id: a0, name: orders-0, role: voter, healthy: true}
- &m1 {id: a1, name: orders-1, role: voter, healthy: true}
- &m2 {id: a2, name: orders-2, role: voter, healthy: true}
x-pvcs:
- &c0 {metadata: {name: data-orders-0}}
- &c1 {metadata: {name: data-orders-1}}
- &c2 {metadata: {name: data-orders-2}}
- &c3 {metadata: {name: data-orders-3, deletionTimestamp: &now '2030-01-02T15:04:05Z'}}
x-pvc: &pvc
  resource: v1/persistentvolumeclaims
  old: {metadata: {name: data-orders-0}, status: {phase: Bound, conditions: null}}
  message: >-
    Deleting PVC data-orders-0 is refused: the members of Etcd orders have different data, and this one may have the only good copy.
    To keep the data of orders-0 and orders-2, run "kubectl annotate --overwrite -n default etcd/orders quorate.dev/trust-member=a0@1893596645".
    To keep the data of orders-1, run "kubectl annotate --overwrite -n default etcd/orders quorate.dev/trust-member=a1@1893596645". (only-good-copy)
defaults:
  operation: DELETE
  old: {metadata: {name: orders-0}, status: *up}
  live:
    etcd:
      metadata: {name: orders}
      spec: {replicas: 3}
      status:
        clusterID: c1
        members: [*m0, *m1, *m2]
        repair: {dataDisputed: true, disputedSince: *now, dataGroups: [{members: [a0, a2]}, {members: [a1]}]}
    pods: [{metadata: {name: orders-0}, status: *up}, {metadata: {name: orders-1}, status: *up}, {metadata: {name: orders-2}, status: *up}]
    pvcs: [*c0, *c1, *c2]
  message: >-
    Deleting pod orders-0 is refused: the members of Etcd orders have different data, and this one may have the only good copy.
    To keep the data of orders-0 and orders-2, run "kubectl annotate --overwrite -n default etcd/orders quorate.dev/trust-member=a0@1893596645".
    To keep the data of orders-1, run "kubectl annotate --overwrite -n default etcd/orders quorate.dev/trust-member=a1@1893596645". (only-good-copy)
cases:
- {name: a ready pod, expect: deny}
- {name: no dispute, live: {etcd: {status: {repair: null}}}, expect: allow}
- {name: a deleted Etcd, live: {etcd: null}, expect: allow}
- {name: an Etcd that is being deleted, live: {etcd: {metadata: {deletionTimestamp: *now}}}, expect: allow}
- {name: a Terminating pod by force, old: {metadata: {deletionTimestamp: *now}}, expect: allow}
- {name: a pod that is down, old: {status: *down}, live: {pvcs: [*c0, *c1, *c2, *c3]}, expect: allow}
- {name: a pod that has no status yet, old: {status: {conditions: null}}, expect: allow}
- {name: a healthy member that its agent keeps unready, old: {status: *connecting}, expect: deny}
- name: an unhealthy member that its agent keeps unready
  old: {status: *connecting}
  live: {etcd: {status: {members: [{<<: *m0, healthy: false}, *m1, *m2]}}}
  expect: allow
- name: only a foreign member with the name of an unready pod is healthy
  old: {status: *connecting}
  live:
    etcd:
      status:
        members: [{<<: *m0, healthy: false}, *m1, *m2, {<<: *m0, id: b0}]
        foreignMembers: &foreign [{id: b0, role: voter, reachability: Reachable}]
  expect: allow
- name: a healthy member with an unready pod beside a foreign member
  old: {status: *connecting}
  live: {etcd: {status: {foreignMembers: *foreign}}}
  expect: deny
- name: a pod that a user's sidecar keeps unready
  old: {status: {<<: *down, containerStatuses: [{name: guard, ready: true}, {name: proxy, ready: false}]}}
  expect: allow
- name: a pod that is down and holds its Terminating PVC
  old: {status: *down}
  live: {pvcs: [{metadata: {name: data-orders-0, deletionTimestamp: *now}}, *c1, *c2]}
  expect: deny
- {name: a learner, live: {etcd: {status: {members: [{<<: *m0, role: learner}, *m1, *m2]}}}, expect: allow}
- {name: only a foreign member has that name, live: {etcd: {status: {foreignMembers: [{id: a0, role: voter, reachability: Reachable}]}}}, expect: allow}
- {name: another member is foreign, live: {etcd: {status: {foreignMembers: [{id: b0, role: voter, reachability: Reachable}]}}}, expect: deny}
- {name: a pod without a member, old: {metadata: {name: orders-3}}, expect: allow}
- {name: a member with wrong data, live: {etcd: {status: {repair: {corruptMembers: [a0]}}}}, expect: allow}
- {name: other data was chosen, live: {etcd: {metadata: {annotations: {quorate.dev/trust-member: a1@1893596645}}}}, expect: allow}
- name: other data was chosen by the second member of its group
  old: {metadata: {name: orders-1}}
  live: {etcd: {metadata: {annotations: {quorate.dev/trust-member: a2@1893596645}}}}
  expect: allow
- {name: the choice of an earlier dispute, live: {etcd: {metadata: {annotations: {quorate.dev/trust-member: a1@1700000000}}}}, expect: deny}
- name: its data was chosen
  live: {etcd: {metadata: {annotations: {quorate.dev/trust-member: a2@1893596645}}}}
  expect: deny
  message: >-
    Deleting pod orders-0 is refused: the members of Etcd orders have different data, and this one may have the only good copy.
    Its data was chosen. Wait until the other members have been replaced. (only-good-copy)
- name: no groups are known
  live: {etcd: {status: {repair: {dataGroups: null}}}}
  expect: deny
  message: >-
    Deleting this pod or PVC is refused: the members have different data, and this one may have the only good copy. Choose the data to keep with a command from the status of the Etcd. (only-good-copy)
- {<<: *pvc, name: a PVC, expect: deny}
- {<<: *pvc, name: the PVC of a member that is down, live: {etcd: {status: {members: [{<<: *m0, healthy: false}, *m1, *m2]}}}, expect: deny}
- {<<: *pvc, name: a PVC without a volume, old: {metadata: {name: data-orders-0}, status: {phase: Pending, conditions: null}}, expect: allow}
- name: a volume
  resource: v1/persistentvolumes
  old: {metadata: {name: disk-0}, status: {phase: Bound, conditions: null}}
  live: {pvcs: [{<<: *c0, spec: {volumeName: disk-0}}, *c1, *c2]}
  expect: deny
  messageContains: Deleting PersistentVolume disk-0 is refused
- {<<: *pvc, name: a Lost PVC, old: {metadata: {name: data-orders-0}, status: {phase: Lost, conditions: null}}, expect: deny}
- {name: a healthy member with a silent kubelet, now: *now, old: {status: *down}, live: {etcd: {status: {membersCheckedAt: *now}}}, expect: deny}
