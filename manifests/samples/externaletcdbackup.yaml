# Takes hourly snapshots of a kubeadm control plane's etcd, and records the changes in between.
#
# Create the three Secrets first, in a namespace that only administrators can read: the client
# certificate gives full access to etcd. Keep a copy of identity.txt outside the cluster, because
# snapshots cannot be restored without it.
#
#   quorate backup keygen identity.txt
#   kubectl create secret generic control-plane-identity --from-file=identity=identity.txt
#   kubectl create secret generic store --from-literal=accessKeyID=... --from-literal=secretAccessKey=...
#   kubectl create secret generic etcd-client --from-file=ca.crt --from-file=tls.crt --from-file=tls.key
apiVersion: quorate.dev/v1alpha1
kind: ExternalEtcdBackup
metadata:
  name: control-plane
spec:
  endpoints: ["https://192.0.2.10:2379"]
  credentialsRef: {name: etcd-client}
  schedule: "@hourly"
  compression: zstd
  continuous: {}
  identityRef: {name: control-plane-identity}
  objectStore:
    endpoint: https://s3.example.com
    bucket: backups
    prefix: prod-eu-1/control-plane
    credentialsRef: {name: store}
