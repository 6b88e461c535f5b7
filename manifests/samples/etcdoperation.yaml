# Puts the Etcd orders back to a snapshot. quorate restore --etcd orders shows a plan first.
apiVersion: quorate.dev/v1alpha1
kind: EtcdOperation
metadata:
  name: orders-restore
spec:
  kind: restore
  etcdRef: {name: orders}
  confirm: orders
  restore:
    backupRef: {name: orders-hourly}
    snapshot: etcd-20300102T150405Z.snapshot.age
