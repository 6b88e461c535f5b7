rule: node-needed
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
defaults:
  old: {metadata: {name: node-a}, spec: {}}
  patch: {spec: {taints: [{key: example.com/repair, effect: NoExecute}]}}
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
  messageContains: >-
    Kubernetes would stop etcd-0, and ExternalEtcd default/milvus would lose its quorum. Wait until the ExternalEtcd is Ready
cases:
- {name: one member of a chart's three, expect: allow}
- {name: another member is starting behind a ready pod, live: {pods: [*p0, *p1, *new2]}, expect: deny}
- {name: the members of the chart are unknown, live: {external: &unknown {status: {membersCheckedAt: null}}}, expect: allow}
- {name: a second pod while the members are unknown, live: {external: *unknown, pods: [*p0, *p1]}, expect: deny}
- {name: the last pod of the chart, live: {external: *unknown, pods: [*p0]}, expect: allow}
- {name: a pod that a scale-down has left, live: {pods: [*p0, *p1, *p2, {metadata: {name: etcd-3}, status: *up}]}, expect: allow}
- {name: with the override, old: {metadata: {annotations: {quorate.dev/skip-protection: 'true'}}}, live: {pods: [*p0, *p1]}, expect: allow}
