rule: metrics-port-distinct
defaults:
  old: {spec: {replicas: 3, etcd: {}}}
  message: >-
    This metricsPort is refused: etcd or its agent already listens on it. Use another port, such as 2381. (metrics-port-distinct)
cases:
- {name: the usual port, patch: {spec: {etcd: {metricsPort: 2381}}}, expect: allow}
- {name: the client port, patch: {spec: {etcd: {metricsPort: 2379}}}, expect: deny}
- {name: the peer port, patch: {spec: {etcd: {metricsPort: 2380}}}, expect: deny}
- {name: the agent's port, patch: {spec: {etcd: {metricsPort: 8081}}}, expect: deny}
- {name: none, patch: {spec: {etcd: {clientPort: 4001}}}, expect: allow}
- {name: a new client port, patch: {spec: {etcd: {clientPort: 4001, metricsPort: 4001}}}, expect: deny}
- {name: a new peer port, patch: {spec: {etcd: {peerPort: 4001, metricsPort: 4001}}}, expect: deny}
