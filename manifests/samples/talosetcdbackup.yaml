# Takes an hourly snapshot of the cluster's etcd and keeps it for two days. Each snapshot is
# encrypted with a key derived from the cluster's secrets bundle, and verified with a test
# restore. Keep a copy of the bundle outside the cluster, because snapshots cannot be
# decrypted without it. See docs/backup/schedule.md.
#
#   kubectl apply -f talosetcdbackup.yaml
#   kubectl get talosetcdbackup factory-hourly -o jsonpath='{.status.snapshots[0].name}'
apiVersion: quorate.dev/v1alpha1
kind: TalosEtcdBackup
metadata:
  name: factory-hourly
spec:
  clusterRef:
    name: factory
  # A five-field cron expression in UTC, or @hourly, @daily or @weekly.
  schedule: "5 * * * *"
  compression: zstd
  # The number of snapshots to keep. The oldest are deleted first.
  retention: 48
  objectStore:
    # Any S3-compatible object store. It must not run in the cluster that it backs up.
    endpoint: https://s3.example.com
    region: eu-central-1
    bucket: example-etcd-backups
    prefix: clusters/factory
    # A Secret with the keys accessKeyID and secretAccessKey.
    credentialsRef:
      name: factory-backup-store
