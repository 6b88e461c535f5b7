spec:
  replicas: 3
  storage: {size: 1Gi}
  etcd:
    clientTLS: {serverSecretRef: {name: server}, clientSecretRef: {name: client}}
status:
  clusterID: c3
  version: 3.5.35
  hibernatedReplicas: 3
  sourceEndpoints: [http://old.example.com:2379]
  bootstrapWithExistingClusterMembers: [{name: old-0, peerURLs: [http://old-0.example.com:2380]}]
  lineage: {replaced: [c1, c2], revision: 1000000101}
  removedMembers:
    - {id: a4, name: old-1, clusterID: c3, state: Confirmed, at: "2030-01-01T00:00:00Z"}
    - {id: a3, name: main-3, clusterID: c3, state: Intended, at: "2030-01-01T00:00:00Z"}
