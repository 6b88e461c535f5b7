# In the manner of Kamaji's chart: as plain.yaml, but without probes, and with client certificates. The test sets tls.
upstreamImage: example.com/etcd:1
podManagementPolicy: OrderedReady
