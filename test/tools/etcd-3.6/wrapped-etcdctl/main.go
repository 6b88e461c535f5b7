// Command wrapped-etcdctl is etcdctl. The builder adds package wrap of test/harness/fakenode to
// it, so that it resolves the names of Services in the cluster that make up runs.
package main

import "go.etcd.io/etcd/etcdctl/v3/ctlv3"

func main() { ctlv3.MustStart() }
