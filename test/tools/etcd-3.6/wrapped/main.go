// Command wrapped is etcd itself. The builder adds package wrap of test/harness/fakenode to it,
// which moves it into a pod of the tests.
package main

import (
	"os"

	"go.etcd.io/etcd/api/v3/version"
	"go.etcd.io/etcd/server/v3/etcdmain"
)

func main() {
	// One release of each minor is built. It reports the patch that the pod's image names, so
	// that tests can go from one to another.
	if release := os.Getenv("QUORATE_TEST_RELEASE"); release != "" {
		version.Version = release
	}
	etcdmain.Main(os.Args)
}
