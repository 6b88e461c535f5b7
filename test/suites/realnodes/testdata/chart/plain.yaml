# In the manner of CloudPirates' chart. A member that has lost its data crashes, and a scale-out from one member splits the cluster.
upstreamImage: example.com/etcd:1
probe: http
