rule: one-change-at-a-time
# covers: A-11
defaults:
  old:
    spec:
      replicas: 5
      etcd:
        bootstrapWithExistingCluster:
          clientEndpoints: ['https://source.example.com:2379']
          members:
          - {name: src-0, peerURLs: ['https://src-0.example.com:2380']}
          - {name: src-1, peerURLs: ['https://src-1.example.com:2380']}
  message: 'Changing replicas from 5 to 3 and removing bootstrap member src-1 in one update is refused: these operations must run one at a time. Apply one change, wait until condition ScaleOperationInProgress is False, then apply the other. (one-change-at-a-time)'
cases:
- name: fewer replicas and a member removed
  patch: {spec: {replicas: 3, etcd: {bootstrapWithExistingCluster: {members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}]}}}}
  expect: deny
- name: more replicas and a member exchanged
  patch: {spec: {replicas: 7, etcd: {bootstrapWithExistingCluster: {members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}, {name: src-7, peerURLs: ['https://src-7.example.com:2380']}]}}}}
  expect: deny
  message: 'Changing replicas from 5 to 7 and removing bootstrap member src-1 in one update is refused: these operations must run one at a time. Apply one change, wait until condition ScaleOperationInProgress is False, then apply the other. (one-change-at-a-time)'
- name: fewer replicas and the list unset
  patch: {spec: {replicas: 3, etcd: {bootstrapWithExistingCluster: null}}}
  expect: deny
  message: 'Changing replicas from 5 to 3 and removing all bootstrap members in one update is refused: these operations must run one at a time. Apply one change, wait until condition ScaleOperationInProgress is False, then apply the other. (one-change-at-a-time)'
- name: fewer replicas and spec.etcd unset
  patch: {spec: {replicas: 3, etcd: null}}
  expect: deny
  message: 'Changing replicas from 5 to 3 and removing all bootstrap members in one update is refused: these operations must run one at a time. Apply one change, wait until condition ScaleOperationInProgress is False, then apply the other. (one-change-at-a-time)'
- name: fewer replicas alone
  patch: {spec: {replicas: 3}}
  expect: allow
- name: more replicas alone
  patch: {spec: {replicas: 7}}
  expect: allow
- name: fewer replicas and a reordered list
  patch: {spec: {replicas: 3, etcd: {bootstrapWithExistingCluster: {members: [{name: src-1, peerURLs: ['https://src-1.example.com:2380']}, {name: src-0, peerURLs: ['https://src-0.example.com:2380']}]}}}}
  expect: allow
- name: fewer replicas and a member added
  patch: {spec: {replicas: 3, etcd: {bootstrapWithExistingCluster: {members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}, {name: src-1, peerURLs: ['https://src-1.example.com:2380']}, {name: src-2, peerURLs: ['https://src-2.example.com:2380']}]}}}}
  expect: allow
- name: a member removed alone
  patch: {spec: {etcd: {bootstrapWithExistingCluster: {members: [{name: src-0, peerURLs: ['https://src-0.example.com:2380']}]}}}}
  expect: allow
- name: fewer replicas where there is no list
  old: {spec: {etcd: {bootstrapWithExistingCluster: null}}}
  patch: {spec: {replicas: 3}}
  expect: allow
- name: fewer replicas where there is no spec.etcd
  old: {spec: {etcd: null}}
  patch: {spec: {replicas: 3}}
  expect: allow
