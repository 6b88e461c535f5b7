rule: restart-stops-etcd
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
x-two: &two {external: {status: {members: [*m0, *m1]}}, statefulSet: {spec: {replicas: 2}}, pods: [*p0, *p1]}
defaults:
  operation: DELETE
  old: {metadata: {name: etcd-0, uid: p0}, status: *up}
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
  expect: allow
  warnings: []
cases:
- {name: one of three}
- name: one of two
  live: *two
  warnings: ['ExternalEtcd milvus cannot spare a member, and is unavailable until all its pods run again. (restart-stops-etcd)']
- {name: one of two that is down, old: {status: {conditions: null}}, live: {<<: *two, external: {status: {members: [*sick0, *m1]}}}}
- {name: with the override, old: {metadata: {annotations: {quorate.dev/skip-protection: 'true'}}}, live: *two}
- name: the members are unknown
  live: {external: {status: {membersCheckedAt: null}}}
  warnings:
  - ExternalEtcd milvus has no quorum, or cannot see its members, so this restart was checked only against the pods. (restart-stops-etcd)
