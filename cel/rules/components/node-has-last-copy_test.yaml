rule: node-has-last-copy
x-up: &up {phase: Running, conditions: [{type: Ready, status: 'True', lastTransitionTime: '2030-01-01T11:00:00Z'}]}
x-members:
- &m0 {id: a0, name: first, role: voter, healthy: true, pod: etcd-0, podUID: p0}
- &m1 {id: a1, name: second, role: voter, healthy: true, pod: etcd-1, podUID: p1}
- &m2 {id: a2, name: third, role: voter, healthy: true, pod: etcd-2, podUID: p2}
x-pods:
- &p0 {metadata: {name: etcd-0, uid: p0}, spec: {nodeName: node-a}, status: *up}
- &p1 {metadata: {name: etcd-1, uid: p1}, spec: {nodeName: node-b}, status: *up}
- &p2 {metadata: {name: etcd-2, uid: p2}, spec: {nodeName: node-c}, status: *up}
defaults:
  operation: DELETE
  old: {metadata: {name: node-a}}
  live:
    external:
      metadata: {name: milvus}
      spec: {statefulSetRef: {name: etcd}}
      status:
        membersCheckedAt: '2030-01-01T12:00:00Z'
        members: [*m0, *m1, *m2]
        statefulSet: {replicas: 3, selector: app=etcd, ephemeral: true}
    statefulSet: {metadata: {name: etcd}, spec: {replicas: 3}}
    pods: [*p0, *p1, *p2]
  message: >-
    Deleting Node node-a is refused: Kubernetes would stop etcd-0, whose data would not outlast the pod, and may be the last copy in
    ExternalEtcd default/milvus. To go ahead anyway, first run "kubectl annotate node/node-a quorate.dev/skip-protection=true".
    (node-has-last-copy)
cases:
- {name: a quorum keeps the data, expect: allow}
- {name: the last pod, live: {pods: [*p0]}, expect: deny}
- {name: the last pod has a volume, live: {external: {status: {statefulSet: {ephemeral: null}}}, pods: [*p0]}, expect: allow}
- {name: with the override, old: {metadata: {annotations: {quorate.dev/skip-protection: 'true'}}}, live: {pods: [*p0]}, expect: allow}
- {name: the only member, live: {external: {status: {members: [*m0]}}, statefulSet: {spec: {replicas: 1}}, pods: [*p0]}, expect: deny}
- name: a pod whose member was removed
  live: {external: {status: {members: [*m1]}}, pods: [{<<: *p0, status: {phase: Running}}, *p1]}
  expect: allow
- {name: a pod with other data, live: {external: {status: {pods: [{name: etcd-0, answer: None, diverged: true}]}}}, expect: deny}
