# CAUTION: this restores the cluster's etcd from a snapshot. All writes made after the
# snapshot are lost, and the Kubernetes API is unavailable during the restore. See
# docs/restore/talos.md.
#
# Creating it requires the RBAC verb "override" on the TalosCluster:
#
#   kubectl auth can-i override talosclusters.quorate.dev/factory
#
# `quorate restore talos` shows a plan first, and then creates the same object.
apiVersion: quorate.dev/v1alpha1
kind: TalosOperation
metadata:
  # Use a new name for each restore. An operation is immutable and runs only once.
  name: factory-restore-20300102
spec:
  kind: etcd-restore
  clusterRef:
    name: factory
  etcdRestore:
    # A TalosEtcdBackup of the same cluster, and a snapshot from its status.snapshots.
    backupRef:
      name: factory-hourly
    snapshot: etcd-20300102T150405Z.snapshot.age
    # Repeat the cluster's name, to guard against restoring the wrong cluster.
    confirm: factory
