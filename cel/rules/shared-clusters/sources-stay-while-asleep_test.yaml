rule: sources-stay-while-asleep
defaults:
  old:
    spec:
      replicas: 0
      etcd:
        bootstrapWithExistingCluster:
          clientEndpoints: ['https://source.example.com:2379']
          members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}, {name: src-1, peerURLs: ['https://src-1.example.com:2380']}]
    status: {bootstrapWithExistingClusterMembers: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}, {name: src-1, peerURLs: ['https://src-1.example.com:2380']}]}
  message: 'Removing bootstrap members is refused while this Etcd is hibernated: it has no running member to keep the data. Set spec.replicas above 0, wait until condition Ready is True, then remove them again. (sources-stay-while-asleep)'
cases:
- name: one source member less
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}]}}}}
  expect: deny
- name: the list unset
  patch: {spec: {etcd: {bootstrapWithExistingCluster: null}}}
  expect: deny
- name: its parent unset
  patch: {spec: {etcd: null}}
  expect: deny
- name: a new address
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {members: [{name: src-0, peerURLs: ['https://src-9.example.com:2380']}, {name: src-1, peerURLs: ['https://src-1.example.com:2380']}]}}}}
  expect: allow
- name: with members of its own
  old: {spec: {replicas: 3}}
  patch: {spec: {etcd: {bootstrapWithExistingCluster: null}}}
  expect: allow
- name: woken by the same change, before a member of its own has the data
  patch: {spec: {replicas: 3, etcd: {bootstrapWithExistingCluster: null}}}
  expect: {verdict: deny, also: [one-change-at-a-time]}
- name: a member that has not joined
  old: {status: {bootstrapWithExistingClusterMembers: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}]}}
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}]}}}}
  expect: allow
- name: nobody has joined
  old: {status: {bootstrapWithExistingClusterMembers: null, replicas: 0}}
  patch: {spec: {etcd: {bootstrapWithExistingCluster: null}}}
  expect: allow
- name: without status
  raw: true # An older CRD gives the status no default.
  old: {status: null}
  patch: {spec: {etcd: {bootstrapWithExistingCluster: null}}}
  expect: allow
- name: another change after the list was unset
  old: {spec: {etcd: {bootstrapWithExistingCluster: null}}}
  patch: {metadata: {labels: {team: storage}}}
  expect: allow
- name: another change after spec.etcd was unset
  old: {spec: {etcd: null}}
  patch: {metadata: {labels: {team: storage}}}
  expect: allow
- name: another change while one of them is being removed
  old: {spec: {etcd: {bootstrapWithExistingCluster: {members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}]}}}}
  patch: {metadata: {labels: {team: storage}}}
  expect: allow
- name: a status sent along lifts nothing
  raw: true
  patch: {spec: {etcd: {bootstrapWithExistingCluster: null}}, status: null}
  expect: deny
- name: joined members sent along as absent lift nothing
  raw: true
  patch: {spec: {etcd: {bootstrapWithExistingCluster: null}}, status: {bootstrapWithExistingClusterMembers: null, replicas: 0}}
  expect: deny
- name: joined members sent along as others lift nothing
  raw: true
  patch: {spec: {etcd: {bootstrapWithExistingCluster: null}}, status: {bootstrapWithExistingClusterMembers: []}}
  expect: deny
