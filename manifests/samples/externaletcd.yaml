# Protects the etcd of a Helm chart, without changing it. Delete this object before you uninstall the chart.
#
# If etcd needs a password or a client certificate, name a Secret with credentialsRef:
#
#   kubectl create secret generic etcd-client --from-literal=password=...
apiVersion: quorate.dev/v1alpha1
kind: ExternalEtcd
metadata:
  name: milvus-etcd
spec:
  statefulSetRef: {name: milvus-etcd}
