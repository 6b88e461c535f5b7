spec:
  replicas: 3
  etcd:
    image: registry.example.com/etcd:custom
    bootstrapWithExistingCluster:
      clientEndpoints: [http://old.example.com:2379]
      members: [{name: old-0, peerURLs: [http://old-0.example.com:2380]}]
status:
  clusterID: c1
