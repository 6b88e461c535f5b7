rule: node-has-only-good-copy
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
    etcd:
      metadata: {name: orders}
      spec: {replicas: 3}
      status:
        clusterID: c1
        members: [*m0, *m1, *m2]
        repair: {dataDisputed: true, disputedSince: '2030-01-02T15:04:05Z', dataGroups: [{members: [a0]}, {members: [a1, a2]}]}
    pods: [*p0, *p1, *p2]
    pvcs: *pvcs
  message: >-
    Deleting Node node-a is refused: the members of Etcd default/orders have different data, and one on this Node may have the only good copy.
    To keep the data of orders-0, run "kubectl annotate --overwrite -n default etcd/orders quorate.dev/trust-member=a0@1893596645".
    To keep the data of orders-1 and orders-2, run "kubectl annotate --overwrite -n default etcd/orders quorate.dev/trust-member=a1@1893596645".
    To go ahead anyway, first run "kubectl annotate node/node-a quorate.dev/skip-protection=true". (node-has-only-good-copy)
cases:
- {name: a dispute, expect: deny}
- {name: no dispute, live: {etcd: {status: {repair: null}}}, expect: allow}
- {name: a Node without a member, old: {metadata: {name: node-d}}, expect: allow}
- {name: the quorum is lost, live: {pods: [*p0]}, expect: allow}
- name: only one of two members on the Node has the chosen data
  live:
    etcd:
      metadata: {annotations: {quorate.dev/trust-member: a0@1893596645}}
      spec: {replicas: 2}
      status: {members: [*m0, *m1]}
    pods: [*p0, {<<: *p1, spec: *here}]
  expect: deny
  messageContains: Its data was chosen.
