# Takes hourly snapshots of the Etcd "orders". See docs/backup/schedule.md.
#
# Create the two Secrets first. Keep a copy of identity.txt outside the cluster, because
# snapshots cannot be restored without it.
#
#   quorate backup keygen identity.txt
#   kubectl create secret generic orders-identity --from-file=identity=identity.txt
#   kubectl create secret generic store --from-literal=accessKeyID=... --from-literal=secretAccessKey=...
apiVersion: quorate.dev/v1alpha1
kind: EtcdBackup
metadata:
  name: orders-hourly
spec:
  etcdRef: {name: orders}
  schedule: "@hourly"
  compression: zstd
  identityRef: {name: orders-identity}
  objectStore:
    endpoint: https://s3.example.com
    bucket: backups
    prefix: prod-eu-1/default/orders
    credentialsRef: {name: store}
