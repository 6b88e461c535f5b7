rule: node-needed
x-status:
- &up {conditions: [{type: Ready, status: 'True'}]}
- &down {conditions: [{type: Ready, status: 'False'}]}
x-members:
- &m0 {id: a0, name: orders-0, role: voter, healthy: true}
- &m1 {id: a1, name: orders-1, role: voter, healthy: true}
- &m2 {id: a2, name: orders-2, role: voter, healthy: true}
- &sick0 {<<: *m0, healthy: false, unhealthySince: &now '2030-01-01T12:00:00Z'}
- &sick1 {<<: *m1, healthy: false, unhealthySince: *now}
- &sick2 {<<: *m2, healthy: false, unhealthySince: *now}
- &foreign0 {id: b0, name: old-0, role: voter, healthy: true}
- &foreign1 {id: b1, name: old-1, role: voter, healthy: true}
x-pods:
- &p0 {metadata: {name: orders-0}, spec: &here {nodeName: node-a}, status: *up}
- &p1 {metadata: {name: orders-1}, spec: {nodeName: node-b}, status: *up}
- &p2 {metadata: {name: orders-2}, spec: {nodeName: node-c}, status: *up}
- &down2 {<<: *p2, status: *down}
x-pvcs: &pvcs [{metadata: {name: data-orders-0}}, {metadata: {name: data-orders-1}}, {metadata: {name: data-orders-2}}]
x-deletion: &deletion {operation: DELETE, patch: null, messageContains: 'Deleting Node node-a is refused: Kubernetes would stop orders-0'}
defaults:
  old: {metadata: {name: node-a}, spec: {}}
  patch: {spec: {taints: [&taint {key: example.com/repair, value: disk, effect: NoExecute}]}}
  live:
    etcd: {metadata: {name: orders}, spec: {replicas: 3}, status: {clusterID: c1, members: [*m0, *m1, *m2]}}
    pods: [*p0, *p1, *down2]
    pvcs: *pvcs
  message: >-
    Tainting Node node-a is refused: Kubernetes would stop orders-0, and Etcd default/orders would lose its quorum.
    Wait until the Etcd is Ready, and drain one node at a time.
    To go ahead anyway, first run "kubectl annotate node/node-a quorate.dev/skip-protection=true". (node-needed)
cases:
- {name: one member of three, live: {pods: [*p0, *p1, *p2]}, expect: allow}
- {name: another member is down, expect: deny}
- {<<: *deletion, name: a deletion while another member is down, expect: deny}
- name: two members on the Node
  live: {pods: [*p0, {<<: *p1, spec: *here}, *p2]}
  expect: deny
  messageContains: would stop orders-0 and orders-1
- name: another member is reserved
  live: {pods: [*p0, *p1, *p2]}
  reservations: [{member: orders-1, description: A taint of the Node of orders-1 was admitted.}]
  expect: deny
  messageContains: at a time. A taint of the Node of orders-1 was admitted. To go ahead
- {name: a Node without a member, old: {metadata: {name: node-d}}, expect: allow}
- {name: the Node of the member that is down, old: {metadata: {name: node-c}}, reservations: [{member: orders-1}], expect: allow}
- name: a learner's Node
  live: {etcd: {status: {members: [{<<: *m0, role: learner}, *m1, *m2, *foreign0]}}, pods: [{<<: *p0, status: *down}, *p1, *down2]}
  expect: allow
- {name: a deleted Etcd, live: {etcd: null}, expect: allow}
- name: a member that is down beside one that serves
  live: {pods: [*p0, *p1, {<<: *down2, spec: *here}]}
  expect: deny
  messageContains: would stop orders-0 and orders-2

# Taints and tolerations.
- {name: NoSchedule, patch: {spec: {taints: [{<<: *taint, effect: NoSchedule}]}}, expect: allow}
- {name: a taint that the Node has, old: {spec: {taints: [*taint]}}, expect: allow}
- {name: another value of a taint, old: {spec: {taints: [{<<: *taint, value: fan}]}}, expect: deny}
- name: one of two new taints is tolerated
  patch: {spec: {taints: [*taint, {key: example.com/other, effect: NoExecute}]}}
  live: {pods: &tolerant [{<<: *p0, spec: {<<: *here, tolerations: [*taint]}}, *p1, *down2]}
  expect: deny
- {name: tolerated, live: {pods: *tolerant}, expect: allow}
- {<<: *deletion, name: no toleration helps against a deletion, live: {pods: *tolerant}, expect: deny}
- {name: all taints are tolerated, live: {pods: [{<<: *p0, spec: {<<: *here, tolerations: [{operator: Exists}]}}, *p1, *down2]}, expect: allow}
- name: tolerated by the operator Equal
  live: {pods: [{<<: *p0, spec: {<<: *here, tolerations: [{<<: *taint, operator: Equal}]}}, *p1, *down2]}
  expect: allow
- name: tolerations of other taints
  live:
    pods:
    - <<: *p0
      spec:
        <<: *here
        tolerations:
        - {<<: *taint, effect: NoSchedule}
        - {<<: *taint, key: example.com/other}
        - {<<: *taint, value: fan}
        - {<<: *taint, operator: Gt}
    - *p1
    - *down2
  expect: deny
- name: tolerated for a while
  live: {pods: [{<<: *p0, spec: {<<: *here, tolerations: [{<<: *taint, tolerationSeconds: 600}, {operator: Exists}]}}, *p1, *down2]}
  expect: deny
- <<: *deletion
  name: the last finalizer of a Terminating Node
  operation: UPDATE
  old: {metadata: {deletionTimestamp: *now, finalizers: [karpenter.sh/termination]}}
  patch: {metadata: {finalizers: null, deletionTimestamp: null}, spec: {taints: null}}
  raw: true
  expect: deny
- name: one of two finalizers
  old: {metadata: {deletionTimestamp: *now, finalizers: [karpenter.sh/termination, example.com/other]}}
  patch: {metadata: {finalizers: [example.com/other]}, spec: {taints: null}}
  expect: allow

# The quorum is lost, or only seems so.
- {name: no other member serves, live: {pods: [*p0, {<<: *p1, status: *down}, *down2]}, expect: allow}
- name: two of four voters serve
  live: {etcd: {spec: {replicas: 4}, status: {members: [*m0, *m1, *sick2, {<<: *sick2, id: a3, name: orders-3}]}}}
  expect: allow
- name: two dead nodes that still say Ready
  live:
    etcd:
      status:
        members: [*sick0, *sick1, *sick2]
        disks: [{name: orders-0, state: Unknown}, {name: orders-1, state: Unknown}, {name: orders-2, state: Log}]
    pods:
    - {<<: *p0, status: &long-ready {conditions: [{type: Ready, status: 'True', lastTransitionTime: '2029-01-01T00:00:00Z'}]}}
    - {<<: *p1, status: *long-ready}
    - {<<: *p2, status: {<<: *down, containerStatuses: [{name: etcd, state: {running: {}}}]}}
  expect: allow
- {name: the manager reaches nobody, live: {etcd: {status: {members: [*sick0, *sick1, *sick2]}}}, expect: deny}
- name: the manager reaches nobody in a shared cluster
  live: {etcd: {status: {members: [*sick0, *sick1, *sick2, {<<: *foreign0, healthy: false}, {<<: *foreign1, healthy: false}]}}}
  expect: deny
- name: all kubelets are silent, and all members healthy
  live: {etcd: {status: {membersCheckedAt: *now}}, pods: [{<<: *p0, status: *down}, {<<: *p1, status: *down}, *down2]}
  expect: deny

# Other sizes.
- {name: one member of two, live: {etcd: {spec: {replicas: 2}, status: {members: [*m0, *m1]}}, pods: [*p0, *p1]}, expect: allow}
- {name: three voters that are scaled in, live: {etcd: {spec: {replicas: 1}}}, expect: deny}
- {name: two voters that are scaled out, live: {etcd: {status: {members: [*m0, *m1]}}, pods: [*p0, *p1]}, expect: deny}
- name: one of two own voters beside two foreign ones
  live: {etcd: {spec: {replicas: 2}, status: {members: [*m0, *m1, *foreign0, *foreign1]}}, pods: [*p0, *p1]}
  expect: allow
- {name: the other side counts on this side's majority, live: {etcd: {status: {members: [*m0, *m1, *m2, *foreign0, *foreign1]}}}, expect: deny}
- name: a new voter that the status does not list
  old: {metadata: {name: node-d}}
  live: {etcd: {spec: {replicas: 5}}, pods: [*p0, *p1, *down2, {metadata: {name: orders-3}, spec: {nodeName: node-d}, status: *up}]}
  expect: deny
  messageContains: would stop orders-3
- name: one of two members on the Node has a Terminating PVC, and the manager reaches nobody
  live:
    etcd:
      spec: {replicas: 5}
      status: {members: [*sick0, *sick1, *sick2, {<<: *sick2, id: a3, name: orders-3}, {<<: *sick2, id: a4, name: orders-4}]}
    pods: [*p0, {<<: *p1, spec: *here}, *p2, {<<: *p2, metadata: {name: orders-3}}, {<<: *p2, metadata: {name: orders-4}}]
    pvcs:
    - {metadata: {name: data-orders-0, deletionTimestamp: *now}}
    - {metadata: {name: data-orders-2}}
    - {metadata: {name: data-orders-3}}
    - {metadata: {name: data-orders-4}}
  expect: deny
  messageContains: would stop orders-0 and orders-1
- name: a new voter that the others can spare, whatever the outdated status says of them
  old: {metadata: {name: node-d}}
  live:
    etcd: {spec: {replicas: 5}, status: {members: [*m0, *sick1, *sick2]}}
    pods: [*p0, *p1, *p2, {metadata: {name: orders-3}, spec: {nodeName: node-d}, status: *up}]
  expect: allow
