// Package released tests that what earlier releases stored still opens. Never edit a sample, or regenerate it with later code.
//
// # How the samples in testdata/clusters were made
//
// The manager and the agent of each released commit were built from that commit's sources, with the Go dependencies of cf15fb35 and
// the resolver of fakenode/wrap. They ran with that commit's manifests at an API server 1.34 that stores JSON, with etcd 3.6.16 on
// fake nodes, simulated Talos nodes and VersityGW. The keys and passwords in the samples protect nothing.
//
// For etcds.tar.gz, the manager created the Etcd orders with three members. From 0.2 on, it also took a snapshot and restored it. From
// 0.3 on, it created the Etcd payments with TLS and authentication, and from 0.4 on, it restored a deleted key. Then the manager and the
// members were killed.
//
//   - objects.json has the keys and values of the namespace and its volumes in the API server's etcd, without pods, endpoints and events.
//   - disks has the volume of each PVC, and store the backup's prefix.
//   - live.json has what a client read from each Etcd at the end, and at the time of the restored snapshot.
//
// For talos.tar.gz, the manager took a snapshot of three control plane nodes, and restored it for a TalosOperation.
//
//   - objects.json has the namespace after the restore, and bundle.yaml the secrets bundle.
//   - store is the backup's prefix at the first reset of a node, and markers has the first marker that was seen at each step.
//   - keys.json has the number of keys in the snapshot.
//
// The other folders of testdata have the formats that one release introduced. The constants that name them describe their files.
package released
