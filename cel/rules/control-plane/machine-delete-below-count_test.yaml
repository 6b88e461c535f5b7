rule: machine-delete-below-count
# covers: B-1
defaults:
  operation: DELETE
  old: {metadata: {name: cp-1, annotations: {quorate.dev/allow-delete: 'true'}}, spec: {clusterRef: {name: prod}, role: controlplane, endpoint: cp-1.example.com, approved: true}}
  live:
    cluster: {metadata: {name: prod}, spec: {controlPlane: {count: 3}}}
    machines:
    - {metadata: {name: cp-1}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}
    - {metadata: {name: cp-2}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}
    - {metadata: {name: cp-3}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}
  message: 'Deleting machine cp-1 is refused: 2 approved control plane nodes would remain, and cluster prod requires 3. Approve a replacement control plane node first, or lower spec.controlPlane.count (to 1, 3 or 5) to shrink the cluster. If the node is down, create the approved TalosMachine of its replacement and delete this one before the replacement joins. (machine-delete-below-count)'
cases:
- name: one of three where three are declared
  expect: deny
- name: the replacement is not approved
  live: {machines: [{metadata: {name: cp-1}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}, {metadata: {name: cp-2}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}, {metadata: {name: cp-3}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}, {metadata: {name: cp-4}, spec: {clusterRef: {name: prod}, role: controlplane, approved: false}}]}
  expect: deny
- name: the replacement is a worker
  live: {machines: [{metadata: {name: cp-1}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}, {metadata: {name: cp-2}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}, {metadata: {name: cp-3}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}, {metadata: {name: w-1}, spec: {clusterRef: {name: prod}, role: worker, approved: true}}]}
  expect: deny
- name: the replacement is of another cluster
  live: {machines: [{metadata: {name: cp-1}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}, {metadata: {name: cp-2}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}, {metadata: {name: cp-3}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}, {metadata: {name: cp-4}, spec: {clusterRef: {name: test}, role: controlplane, approved: true}}]}
  expect: deny
- name: another is already being deleted
  live: {machines: [{metadata: {name: cp-1}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}, {metadata: {name: cp-2}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}, {metadata: {name: cp-3}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}, {metadata: {name: cp-4, deletionTimestamp: '2026-01-31T02:00:00Z'}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}]}
  expect: deny
- name: one of three after the count was lowered
  live: {cluster: {spec: {controlPlane: {count: 1}}}}
  expect: allow
- name: down to exactly the declared count
  live: {machines: [{metadata: {name: cp-1}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}, {metadata: {name: cp-2}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}, {metadata: {name: cp-3}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}, {metadata: {name: cp-4}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}]}
  expect: allow
- name: an etcd member without approval
  doc: a voter is a voter, whatever became of its approval
  old: {spec: {approved: false}, status: {etcdMember: {id: a1}}}
  expect: deny
- name: neither approved nor a member
  old: {spec: {approved: false}}
  expect: allow
- name: neither approved nor a member, with a status
  old: {spec: {approved: false}, status: {nodeName: cp-1}}
  expect: allow
- name: an approved one without a recorded member
  old: {status: {nodeName: cp-1}}
  expect: deny
- name: a worker
  old: {spec: {role: worker}}
  expect: allow
- name: the cluster is gone
  live: {cluster: null}
  expect: allow
- name: the cluster itself is being deleted
  live: {cluster: {metadata: {deletionTimestamp: '2026-01-31T02:00:00Z'}}}
  expect: allow
- name: two objects stand for one of the machines that remain
  old: {status: {etcdMember: {id: a1}}}
  live: {machines: [{metadata: {name: cp-1}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}, status: {etcdMember: {id: a1}}}, {metadata: {name: cp-2}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}, status: {etcdMember: {id: a2}}}, {metadata: {name: cp-3}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}, status: {etcdMember: {id: a3}}}, {metadata: {name: cp-3-old}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}, status: {etcdMember: {id: a3}}}]}
  expect: deny
  message: 'Deleting machine cp-1 is refused: 2 approved control plane nodes would remain (TalosMachines with the same etcd member count as one), and cluster prod requires 3. Approve a replacement control plane node first, or lower spec.controlPlane.count (to 1, 3 or 5) to shrink the cluster. If the node is down, create the approved TalosMachine of its replacement and delete this one before the replacement joins. (machine-delete-below-count)'
- name: another object stands for the same machine, which stays
  old: {status: {etcdMember: {id: a1}}}
  live: {machines: [{metadata: {name: cp-1}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}, status: {etcdMember: {id: a1}}}, {metadata: {name: cp-1-new}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}, status: {etcdMember: {id: a1}}}, {metadata: {name: cp-2}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}, status: {etcdMember: {id: a2}}}]}
  expect: allow
- name: another object stands for the same machine, and is being deleted
  old: {status: {etcdMember: {id: a1}}}
  live: {machines: [{metadata: {name: cp-1}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}, status: {etcdMember: {id: a1}}}, {metadata: {name: cp-1-new, deletionTimestamp: '2026-01-31T02:00:00Z'}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}, status: {etcdMember: {id: a1}}}, {metadata: {name: cp-2}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}, status: {etcdMember: {id: a2}}}, {metadata: {name: cp-3}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}, status: {etcdMember: {id: a3}}}]}
  expect: deny
- name: a machine without a member is called like a member
  live: {machines: [{metadata: {name: cp-2}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}, status: {etcdMember: {id: a2}}}, {metadata: {name: a2}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}, {metadata: {name: cp-3}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}]}
  expect: allow
