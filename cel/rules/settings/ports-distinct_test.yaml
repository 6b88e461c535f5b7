rule: ports-distinct
defaults:
  old: {spec: {replicas: 3, etcd: {}}}
  message: >-
    These ports are refused: etcd could not listen on them. clientPort and peerPort must differ from each other, and from 8081, which the agent uses. (ports-distinct)
cases:
- {name: clients on the peer port, patch: {spec: {etcd: {clientPort: 2380}}}, expect: deny}
- {name: clients on the agent's port, patch: {spec: {etcd: {clientPort: 8081}}}, expect: deny}
- {name: peers on the agent's port, patch: {spec: {etcd: {peerPort: 8081}}}, expect: deny}
- {name: other ports, patch: {spec: {etcd: {clientPort: 4001, peerPort: 7001}}}, expect: allow}
- {name: swapped ports, patch: {spec: {etcd: {clientPort: 2380, peerPort: 2379}}}, expect: allow}
- {name: back to the defaults, patch: {spec: {etcd: null}}, expect: allow}
- {name: stored ports stay editable, old: {spec: {etcd: {clientPort: 2380}}}, patch: {spec: {replicas: 5}}, expect: allow}
- {name: one port without defaults, raw: true, patch: {spec: {etcd: {clientPort: 4001}}}, expect: allow}
