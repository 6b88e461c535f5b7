# Puts the Etcd orders back to a snapshot. quorate restore --etcd orders shows a plan first.
apiVersion: quorate.dev/v1alpha1
kind: EtcdOperation
metadata:
  name: orders-restore
spec:
  kind: restore
  etcdRef: {name: orders}
  confirm: orders
  # The cluster that is replaced, so that the operation cannot run twice. Get it with:
  #   kubectl get etcd orders -o jsonpath='{.status.clusterID}'
  clusterID: "cdf818194e3a8c32"
  restore:
    backupRef: {name: orders-hourly}
    snapshot: etcd-20300102T150405Z.snapshot.age
