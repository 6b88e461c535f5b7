# CAUTION: this restores the Etcd "orders" from a snapshot. All writes made after the
# snapshot are lost. See docs/restore/etcd.md.
#
# `quorate restore etcd` shows a plan first, and then creates the same object.
apiVersion: quorate.dev/v1alpha1
kind: EtcdOperation
metadata:
  name: orders-restore
spec:
  kind: restore
  etcdRef: {name: orders}
  confirm: orders
  # The ID of the cluster to replace, which prevents the operation from running twice:
  #   kubectl get etcd orders -o jsonpath='{.status.clusterID}'
  clusterID: "cdf818194e3a8c32"
  restore:
    backupRef: {name: orders-hourly}
    snapshot: etcd-20300102T150405Z.snapshot.age
