spec:
  replicas: 3
  pod: {resources: {limits: {memory: 1Gi}}}
status:
  clusterID: c1
  version: 3.6.16
  hibernatedReplicas: 3
  recovery:
    operation: recover
    token: recover
    step: Seeding
    since: "2030-01-02T15:04:05Z"
    founder: {name: main-1, state: Log, term: 2, index: 40}
