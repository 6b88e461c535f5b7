# Snapshots of the Etcd orders. Its two Secrets are made by:
#   age-keygen -o identity.txt
#   kubectl create secret generic orders-identity --from-file=identity=identity.txt
#   kubectl create secret generic store --from-literal=accessKeyID=... --from-literal=secretAccessKey=...
apiVersion: quorate.dev/v1alpha1
kind: EtcdBackup
metadata:
  name: orders-hourly
spec:
  etcdRef: {name: orders}
  schedule: "@hourly"
  identityRef: {name: orders-identity}
  objectStore:
    endpoint: https://s3.example.com
    bucket: backups
    prefix: orders
    credentialsRef: {name: store}
