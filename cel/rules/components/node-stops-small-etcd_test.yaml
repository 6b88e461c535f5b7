rule: node-stops-small-etcd
x-status:
- &up {conditions: [{type: Ready, status: 'True'}]}
- &down {conditions: [{type: Ready, status: 'False'}]}
x-members:
- &m0 {id: a0, name: orders-0, role: voter, healthy: true}
- &m1 {id: a1, name: orders-1, role: voter, healthy: true}
- &m2 {id: a2, name: orders-2, role: voter, healthy: true}
x-pods:
- &p0 {metadata: {name: orders-0}, spec: &here {nodeName: node-a}, status: *up}
- &p1 {metadata: {name: orders-1}, spec: {nodeName: node-b}, status: *up}
- &p2 {metadata: {name: orders-2}, spec: {nodeName: node-c}, status: *up}
x-pvcs: &pvcs [{metadata: {name: data-orders-0}}, {metadata: {name: data-orders-1}}, {metadata: {name: data-orders-2}}]
defaults:
  operation: DELETE
  old: {metadata: {name: node-a}}
  live:
    etcd: {metadata: {name: orders}, spec: {replicas: 2}, status: {clusterID: c1, members: [*m0, *m1]}}
    pods: [*p0, *p1]
    pvcs: *pvcs
  expect: allow
  warnings:
  - >-
    Kubernetes will stop orders-0. Etcd default/orders cannot spare a member, and is unavailable until all its pods run again. (node-stops-small-etcd)
cases:
- {name: one member of two}
- {name: the only member, live: {etcd: {spec: {replicas: 1}, status: {members: [*m0]}}, pods: [*p0]}}
- name: two members of which one is down
  live: {pods: [*p0, {<<: *p1, spec: *here, status: *down}]}
  warnings:
  - >-
    Kubernetes will stop orders-0 and orders-1. Etcd default/orders cannot spare a member, and is unavailable until all its pods run again.
    (node-stops-small-etcd)
- {name: a member that is down, live: {pods: [{<<: *p0, status: *down}, *p1]}, warnings: []}
- {name: three members, live: {etcd: {spec: {replicas: 3}, status: {members: [*m0, *m1, *m2]}}, pods: [*p0, *p1, *p2]}, warnings: []}
- {name: an Etcd without a cluster, live: {etcd: {status: {clusterID: null}}}, warnings: []}
- {name: a deleted Etcd, live: {etcd: null}, warnings: []}
- name: a member with a Terminating PVC
  live: {pvcs: [{metadata: {name: data-orders-0, deletionTimestamp: '2030-01-02T15:04:05Z'}}]}
  warnings:
  - >-
    Kubernetes will stop orders-0. Etcd default/orders cannot spare a member, and is unavailable until all its pods run again.
    Its volume was deleted, so the member may not start again. See the status of the Etcd. (node-stops-small-etcd)
- name: an ExternalEtcd's only member
  live:
    etcd: null
    external:
      metadata: {name: milvus}
      spec: {statefulSetRef: {name: orders}}
      status:
        membersCheckedAt: '2030-01-01T12:00:00Z'
        members: [{<<: *m0, pod: orders-0}]
        statefulSet: {replicas: 1, selector: app=etcd}
    statefulSet: {spec: {replicas: 1}}
    pods: [*p0]
  warnings:
  - >-
    Kubernetes will stop orders-0. ExternalEtcd default/milvus cannot spare a member, and is unavailable until all its pods run again.
    (node-stops-small-etcd)
