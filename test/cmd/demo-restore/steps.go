package main

import (
	"fmt"

	"github.com/quorate/quorate/test/harness/restoreworld"
	"github.com/quorate/quorate/test/harness/s3"
)

// backup declares where snapshots are kept.
func backup(objects *s3.Server) string {
	o := objects.Options("factory")
	return fmt.Sprintf(`apiVersion: v1
kind: Secret
metadata: {name: nightly-store, namespace: %[1]s}
stringData: {accessKeyID: %[2]s, secretAccessKey: %[3]s}
---
apiVersion: quorate.dev/v1alpha1
kind: TalosEtcdBackup
metadata: {name: nightly, namespace: %[1]s}
spec:
  clusterRef: {name: %[4]s}
  schedule: "@daily"
  objectStore: {endpoint: "%[5]s", region: %[6]s, bucket: %[7]s, prefix: %[8]s, credentialsRef: {name: nightly-store}}
`, restoreworld.Namespace, o.AccessKeyID, o.SecretAccessKey, restoreworld.Cluster, o.Endpoint, o.Region, o.Bucket, o.Prefix)
}

const in = " -n " + restoreworld.Namespace

func steps(objects *s3.Server) []step {
	return []step{
		{title: "A Talos cluster with Quorate running inside it", name: "three control plane nodes and a worker, all Ready",
			command: "kubectl get talosmachines -o wide" + in, says: []string{"cp-1", "cp-2", "cp-3", "worker-1"}},
		{name: "create a ConfigMap", command: "kubectl create configmap menu --from-literal=today=soup -n " + restoreworld.Users, says: []string{"created"}},

		{title: "Take a backup", name: "configure the object store", command: "kubectl apply -f -", input: backup(objects), says: []string{"talosetcdbackup.quorate.dev/nightly created"}},
		{name: "take and verify a snapshot", command: "quorate backup now nightly" + in},
		{name: "the verified snapshot is listed", command: "quorate backup list" + in, says: []string{"etcd-", "nightly"}},

		{title: "Make changes after the snapshot", name: "create a second ConfigMap", command: "kubectl create configmap later --from-literal=a=b -n " + restoreworld.Users, says: []string{"created"}},
		{name: "delete the first ConfigMap by mistake", command: "kubectl delete configmap menu -n " + restoreworld.Users, says: []string{"deleted"}},

		{title: "Restore the snapshot", name: "refused without --override", command: "quorate restore talos" + in, code: 1, says: []string{"--override"}},
		{name: "refused with the wrong cluster name", command: "quorate restore talos --override --yes --confirm quay" + in, code: 1, says: []string{"nothing was changed"}},
		{name: "show the plan, start the restore and follow it to completion", command: "quorate restore talos --override --yes --confirm " + restoreworld.Cluster + " --follow" + in,
			says: []string{"menu", "later", "Completed"}},

		{title: "Check the result", name: "the deleted ConfigMap is back", command: "kubectl get configmap menu -o yaml -n " + restoreworld.Users, says: []string{"today: soup"}, settles: true},
		{name: "the ConfigMap created after the snapshot is gone", command: "kubectl get configmap later -n " + restoreworld.Users, code: 1, says: []string{"NotFound"}},
		{name: "the operation was recreated in the restored cluster", command: "quorate operation list" + in, says: []string{"Completed"}},
		{name: "every machine is Ready", command: "kubectl wait --for=condition=Ready talosmachines --all --timeout=120s" + in, says: []string{"cp-1", "cp-2", "cp-3", "worker-1"}},
		{name: "the safety snapshot can undo the restore", command: "quorate backup list" + in, says: []string{"etcd-"}},
	}
}
