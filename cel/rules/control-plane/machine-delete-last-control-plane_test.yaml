rule: machine-delete-last-control-plane
# covers: B-1
defaults:
  operation: DELETE
  old: {metadata: {name: cp-1, annotations: {quorate.dev/allow-delete: 'true'}}, spec: {clusterRef: {name: prod}, role: controlplane, endpoint: cp-1.example.com, approved: true}}
  live:
    cluster: {metadata: {name: prod}, spec: {controlPlane: {count: 1}}}
    machines:
    - {metadata: {name: cp-1}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}
  message: 'Deleting machine cp-1 is refused: cluster prod has no other approved control plane node, so its etcd data would be lost. Approve another control plane node first, or delete the TalosCluster to remove the entire cluster. (machine-delete-last-control-plane)'
cases:
- name: the only one
  expect: {verdict: deny, also: [machine-delete-below-count]}
- name: the other one is a worker
  live: {machines: [{metadata: {name: cp-1}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}, {metadata: {name: w-1}, spec: {clusterRef: {name: prod}, role: worker, approved: true}}]}
  expect: {verdict: deny, also: [machine-delete-below-count]}
- name: the other one is not approved
  live: {machines: [{metadata: {name: cp-1}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}, {metadata: {name: cp-2}, spec: {clusterRef: {name: prod}, role: controlplane, approved: false}}]}
  expect: {verdict: deny, also: [machine-delete-below-count]}
- name: the other one is of another cluster
  live: {machines: [{metadata: {name: cp-1}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}, {metadata: {name: cp-2}, spec: {clusterRef: {name: test}, role: controlplane, approved: true}}]}
  expect: {verdict: deny, also: [machine-delete-below-count]}
- name: the other one is being deleted
  live: {machines: [{metadata: {name: cp-1}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}, {metadata: {name: cp-2, deletionTimestamp: '2026-01-31T02:00:00Z'}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}]}
  expect: {verdict: deny, also: [machine-delete-below-count]}
- name: one of two
  live: {machines: [{metadata: {name: cp-1}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}, {metadata: {name: cp-2}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}]}
  expect: allow
- name: an etcd member without approval
  doc: a voter is a voter, whatever became of its approval
  old: {spec: {approved: false}, status: {etcdMember: {id: a1}}}
  expect: {verdict: deny, also: [machine-delete-below-count]}
- name: neither approved nor a member
  old: {spec: {approved: false}}
  expect: allow
- name: neither approved nor a member, with a status
  old: {spec: {approved: false}, status: {nodeName: cp-1}}
  expect: allow
- name: an approved one without a recorded member
  old: {status: {nodeName: cp-1}}
  expect: {verdict: deny, also: [machine-delete-below-count]}
- name: a worker
  old: {spec: {role: worker}}
  live: {machines: []}
  expect: allow
- name: the cluster is gone
  live: {cluster: null}
  expect: allow
- name: the cluster itself is being deleted
  live: {cluster: {metadata: {deletionTimestamp: '2026-01-31T02:00:00Z'}}}
  expect: allow
