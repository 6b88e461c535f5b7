// Package model plays a user of backups and restores through random histories, and compares the
// product with a model of what each moment's state was.
//
// The API server, the manager, etcd, the object store and the command line are real. Only guest_test.go
// imports packages of the product, with which it writes another cluster's objects.
//
//	timeline_test.go  the model of the data
//	ledger_test.go    the model of what the backup has promised
//	history_test.go   the table of actions, and the loop that draws them
//	promises_test.go  the checks after each step
//	external_test.go  the actions on a cluster outside Kubernetes
//	writer_test.go    writes during a restore
//	volumes_test.go   lost volumes
//	watch_test.go     a slow watch
//	prune_test.go     a pruning that does not depend on the length of a history
//	company_test.go   other clusters in the prefix, snapshots that are put back, and a changed prefix
//	rebuild_test.go   rebuilds from the manifests
//	command_test.go   quorate backup run in place of the manager, with its log in place of a status
//	node_test.go      what happens to that command and its disk
//	mishaps_test.go   short scripts for the command: shared stores, full disks and exit codes
package model
