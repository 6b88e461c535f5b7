rule: split-keeps-data
x-up: &up {phase: Running, conditions: [{type: Ready, status: 'True', lastTransitionTime: '2030-01-01T11:00:00Z'}]}
x-members:
- &m0 {id: a0, name: first, role: voter, healthy: true, pod: etcd-0, podUID: p0}
- &m1 {id: a1, name: second, role: voter, healthy: true, pod: etcd-1, podUID: p1}
- &m2 {id: a2, name: third, role: voter, healthy: true, pod: etcd-2, podUID: p2}
x-pods:
- &p0 {metadata: {name: etcd-0, uid: p0}, spec: {nodeName: node-a}, status: *up}
- &p1 {metadata: {name: etcd-1, uid: p1}, spec: {nodeName: node-b}, status: *up}
- &p2 {metadata: {name: etcd-2, uid: p2}, spec: {nodeName: node-c}, status: *up}
x-split: &split {status: {pods: [{name: etcd-2, answer: None, diverged: true}]}}
x-left: &left {status: {pods: [{name: etcd-3, answer: None, diverged: true}]}}
defaults:
  resource: v1/persistentvolumeclaims
  operation: DELETE
  old: {metadata: {name: disk-etcd-2}, status: {phase: Bound}}
  live:
    external:
      metadata: {name: milvus}
      spec: {statefulSetRef: {name: etcd}}
      status:
        membersCheckedAt: '2030-01-01T12:00:00Z'
        members: [*m0, *m1, *m2]
        statefulSet: {replicas: 3, selector: app=etcd, claimTemplates: [disk]}
    statefulSet: {metadata: {name: etcd}, spec: {replicas: 3}}
    pods: [*p0, *p1, *p2]
    pvcs: [{metadata: {name: disk-etcd-0}}, {metadata: {name: disk-etcd-1}}, {metadata: {name: disk-etcd-2}}]
cases:
- {name: the pods agree, expect: allow}
- name: the volume of the pod with other data
  live: {external: *split}
  expect: deny
  message: >-
    Deleting PVC disk-etcd-2 is refused: the pods of ExternalEtcd milvus have the data of different clusters, and this may be the only
    copy of one. Its status.pods has the cluster and the revision of each. To go ahead anyway, first run
    "kubectl annotate -n default persistentvolumeclaim/disk-etcd-2 quorate.dev/skip-protection=true". (split-keeps-data)
- {name: any other volume, old: {metadata: {name: disk-etcd-4}}, live: {external: *split}, expect: deny, messageContains: disk-etcd-4}
- {name: with the override, old: {metadata: {annotations: {quorate.dev/skip-protection: 'true'}}}, live: {external: *split}, expect: allow}
- {name: a restart, resource: v1/pods, old: {metadata: {name: etcd-2}, status: *up}, live: {external: *split}, expect: allow}
- name: a volume that an earlier cluster has left
  old: {metadata: {name: disk-etcd-3}}
  live: {external: *left}
  expect: deny
  messageContains: disk-etcd-3
- {name: a volume beside that one, live: {external: *left}, expect: allow}
