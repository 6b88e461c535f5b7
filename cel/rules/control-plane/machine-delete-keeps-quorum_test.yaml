rule: machine-delete-keeps-quorum
# covers: B-1
defaults:
  operation: DELETE
  old:
    metadata: {name: cp-1, annotations: {quorate.dev/allow-delete: 'true'}}
    spec: {clusterRef: {name: prod}, role: controlplane, endpoint: cp-1.example.com, approved: false}
    status: {etcdMember: {id: a1}}
  live:
    cluster:
      metadata: {name: prod}
      spec: {controlPlane: {count: 1}}
      status:
        members:
        - {id: a1, name: cp-1, role: voter, healthy: true}
        - {id: a2, name: cp-2, role: voter, healthy: true}
        - {id: a3, name: cp-3, role: voter, healthy: false}
    machines:
    - {metadata: {name: cp-9}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}}
  message: 'Deleting machine cp-1 is refused: 2 of 3 etcd voters are healthy, and without it 1 of 2 would be. Repair or add voters first (unhealthy: cp-3), then delete again. (machine-delete-keeps-quorum)'
cases:
- name: a healthy one of three while another is ill
  expect: deny
- name: a learner does not count
  live: {cluster: {status: {members: [{id: a1, name: cp-1, role: voter, healthy: true}, {id: a2, name: cp-2, role: voter, healthy: true}, {id: a3, name: cp-3, role: voter, healthy: false}, {id: a4, name: cp-4, role: learner, healthy: true}]}}}
  expect: deny
- name: an ill learner does not count either
  live: {cluster: {status: {members: [{id: a1, name: cp-1, role: voter, healthy: true}, {id: a2, name: cp-2, role: voter, healthy: true}, {id: a3, name: cp-3, role: voter, healthy: true}, {id: a4, name: cp-4, role: learner, healthy: false}]}}}
  expect: allow
- name: two learners beside two voters
  live: {cluster: {status: {members: [{id: a1, name: cp-1, role: voter, healthy: true}, {id: a2, name: cp-2, role: voter, healthy: true}, {id: a3, name: cp-3, role: learner, healthy: false}, {id: a4, name: cp-4, role: learner, healthy: false}]}}}
  expect: allow
- name: the ill one of two cannot be voted out
  old: {status: {etcdMember: {id: a2}}}
  live: {cluster: {status: {members: [{id: a1, name: cp-1, role: voter, healthy: true}, {id: a2, name: cp-2, role: voter, healthy: false}]}}}
  expect: deny
  message: 'Deleting machine cp-1 is refused: 1 of 2 etcd voters are healthy, and without it 1 of 1 would be. Repair or add voters first (unhealthy: cp-2), then delete again. (machine-delete-keeps-quorum)'
- name: a healthy learner does not help to vote
  old: {status: {etcdMember: {id: a2}}}
  live: {cluster: {status: {members: [{id: a1, name: cp-1, role: voter, healthy: true}, {id: a2, name: cp-2, role: voter, healthy: false}, {id: a3, name: cp-3, role: learner, healthy: true}]}}}
  expect: deny
  message: 'Deleting machine cp-1 is refused: 1 of 2 etcd voters are healthy, and without it 1 of 1 would be. Repair or add voters first (unhealthy: cp-2), then delete again. (machine-delete-keeps-quorum)'
- name: four voters of which two are ill
  old: {status: {etcdMember: {id: a4}}}
  live: {cluster: {status: {members: [{id: a1, name: cp-1, role: voter, healthy: true}, {id: a2, name: cp-2, role: voter, healthy: true}, {id: a3, role: voter, healthy: false}, {id: a4, name: cp-4, role: voter, healthy: false}]}}}
  expect: deny
  message: 'Deleting machine cp-1 is refused: 2 of 4 etcd voters are healthy, and without it 2 of 3 would be. Repair or add voters first (unhealthy: a3, cp-4), then delete again. (machine-delete-keeps-quorum)'
- name: four voters of which two are ill, one of them never started
  old: {status: {etcdMember: {id: a4}}}
  live: {cluster: {status: {members: [{id: a1, name: cp-1, role: voter, healthy: true}, {id: a2, name: cp-2, role: voter, healthy: true}, {id: a3, name: '', role: voter, healthy: false}, {id: a4, name: cp-4, role: voter, healthy: false}]}}}
  expect: deny
  message: 'Deleting machine cp-1 is refused: 2 of 4 etcd voters are healthy, and without it 2 of 3 would be. Repair or add voters first (unhealthy: a3, cp-4), then delete again. (machine-delete-keeps-quorum)'
- name: the only voter beside learners
  live: {cluster: {status: {members: [{id: a1, name: cp-1, role: voter, healthy: true}, {id: a2, name: cp-2, role: learner, healthy: true}]}}}
  expect: deny
  message: 'Deleting machine cp-1 is refused: 1 of 1 etcd voters are healthy, and without it 0 of 0 would be. Repair or add voters first, then delete again. (machine-delete-keeps-quorum)'
- name: the ill one of three
  old: {status: {etcdMember: {id: a3}}}
  expect: allow
- name: one of three healthy ones
  live: {cluster: {status: {members: [{id: a1, name: cp-1, role: voter, healthy: true}, {id: a2, name: cp-2, role: voter, healthy: true}, {id: a3, name: cp-3, role: voter, healthy: true}]}}}
  expect: allow
- name: one of two healthy ones
  live: {cluster: {status: {members: [{id: a1, name: cp-1, role: voter, healthy: true}, {id: a2, name: cp-2, role: voter, healthy: true}]}}}
  expect: allow
- name: a healthy one of four while another is ill
  live: {cluster: {status: {members: [{id: a1, name: cp-1, role: voter, healthy: true}, {id: a2, name: cp-2, role: voter, healthy: true}, {id: a3, name: cp-3, role: voter, healthy: true}, {id: a4, name: cp-4, role: voter, healthy: false}]}}}
  expect: allow
- name: a healthy one of five while two are ill
  live: {cluster: {status: {members: [{id: a1, name: cp-1, role: voter, healthy: true}, {id: a2, name: cp-2, role: voter, healthy: true}, {id: a3, name: cp-3, role: voter, healthy: true}, {id: a4, name: cp-4, role: voter, healthy: false}, {id: a5, name: cp-5, role: voter, healthy: false}]}}}
  expect: deny
  message: 'Deleting machine cp-1 is refused: 3 of 5 etcd voters are healthy, and without it 2 of 4 would be. Repair or add voters first (unhealthy: cp-4, cp-5), then delete again. (machine-delete-keeps-quorum)'
- name: a learner's machine
  live: {cluster: {status: {members: [{id: a1, name: cp-1, role: learner, healthy: true}, {id: a2, name: cp-2, role: voter, healthy: true}, {id: a3, name: cp-3, role: voter, healthy: false}]}}}
  expect: allow
- name: no member in the report
  live: {cluster: {status: {members: [{id: a2, name: cp-2, role: voter, healthy: true}, {id: a3, name: cp-3, role: voter, healthy: false}]}}}
  expect: allow
- name: a machine whose member was never observed
  old: {status: null}
  expect: allow
- name: no report
  live: {cluster: {status: null}}
  expect: allow
- name: a worker
  old: {spec: {role: worker}}
  expect: allow
- name: the cluster is gone
  live: {cluster: null}
  expect: allow
- name: the cluster itself is being deleted
  live: {cluster: {metadata: {deletionTimestamp: '2026-01-31T02:00:00Z'}}}
  expect: allow
- name: another machine stands for the same member, which stays
  live: {machines: [{metadata: {name: cp-0}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}, status: {etcdMember: {id: a0}}}, {metadata: {name: cp-1-new}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}, status: {etcdMember: {id: a1}}}]}
  expect: allow
- name: another machine stands for the same member, and is leaving too
  live: {machines: [{metadata: {name: cp-1-new, deletionTimestamp: '2026-01-31T02:00:00Z'}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}, status: {etcdMember: {id: a1}}}]}
  expect: {verdict: deny, also: [machine-delete-below-count, machine-delete-last-control-plane]}
- name: nobody else stands for the member
  live: {machines: [{metadata: {name: cp-1}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}, status: {etcdMember: {id: a1}}}, {metadata: {name: cp-9}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}, status: {etcdMember: {id: a9}}}]}
  expect: deny
- name: a machine that nobody let in stands for the same member
  live: {machines: [{metadata: {name: cp-1-new}, spec: {clusterRef: {name: prod}, role: controlplane, approved: false}, status: {etcdMember: {id: a1}}}, {metadata: {name: cp-9}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}, status: {etcdMember: {id: a9}}}]}
  expect: deny
- name: a machine of another cluster has a member of that ID
  live: {machines: [{metadata: {name: cp-1-new}, spec: {clusterRef: {name: test}, role: controlplane, approved: true}, status: {etcdMember: {id: a1}}}, {metadata: {name: cp-9}, spec: {clusterRef: {name: prod}, role: controlplane, approved: true}, status: {etcdMember: {id: a9}}}]}
  expect: deny
