rule: machine-delete-is-endpoint
defaults:
  operation: DELETE
  old:
    metadata: {name: cp-1, annotations: {quorate.dev/allow-delete: 'true'}}
    spec: {clusterRef: {name: prod}, role: controlplane, endpoint: cp-1.example.com, approved: true}
    status: {address: 192.0.2.1, etcdMember: {id: a1, peerURLs: ['https://198.51.100.1:2380', 'https://[2001:db8::1]:2380']}}
  live:
    cluster:
      metadata: {name: prod}
      spec: {controlPlane: {count: 1}}
    machines:
    - &other {metadata: {name: cp-2}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}, status: {clusterEndpoint: 192.0.2.1, etcdMember: {id: a2}}}
    - &silent {metadata: {name: cp-3}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}
  message: 'Deleting this control plane node is refused: it is the cluster endpoint of other nodes, which need it to reach the Kubernetes API and to join etcd. First point cluster.controlPlane.endpoint to another node, a virtual IP or a load balancer in the Talos configuration of every node. (machine-delete-is-endpoint)'
cases:
- name: the endpoint is its Talos API address
  expect: deny
- name: the endpoint is an address of its etcd member
  live: {machines: [{<<: *other, status: {clusterEndpoint: '2001:db8::1'}}]}
  expect: deny
- name: the endpoint is a load balancer
  live: {machines: [{<<: *other, status: {clusterEndpoint: 192.0.2.10}}]}
  expect: allow
- name: only the machine itself still has that endpoint
  live: {machines: [{<<: *other, metadata: {name: cp-1}}, *silent]}
  expect: allow
- name: a machine of another cluster has that endpoint
  live: {machines: [{<<: *other, spec: {clusterRef: {name: test}, role: controlplane, approved: true}}, *silent]}
  expect: allow
- name: an unapproved machine has that endpoint
  live: {machines: [{<<: *other, spec: {clusterRef: {name: prod}, role: controlplane, approved: false}}, *silent]}
  expect: allow
- name: a machine that is leaving has that endpoint
  live: {machines: [{<<: *other, metadata: {name: cp-2, deletionTimestamp: '2026-01-31T02:00:00Z'}}, *silent]}
  expect: allow
- name: a second TalosMachine keeps the node
  live: {machines: [*other, {<<: *silent, status: {etcdMember: {id: a1}}}]}
  expect: allow
- name: the machine never was a member
  old: {status: {etcdMember: null}}
  expect: allow
- name: the cluster is gone
  live: {cluster: null}
  expect: allow
- name: the cluster is being deleted
  live: {cluster: {metadata: {deletionTimestamp: '2026-01-31T02:00:00Z'}}}
  expect: allow
