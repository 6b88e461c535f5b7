# A three-member etcd cluster, which tolerates the failure of one member.
#
#   kubectl apply -f etcd.yaml
#   kubectl get etcd orders            # show quorum and progress
#   kubectl scale etcd orders --replicas=5
#   kubectl explain etcd.spec          # describe every field
#
# It requires a default StorageClass and one node per member. Clients connect to
# https://orders.default.svc:2379, with the certificates in the Secret orders-client-tls.
# For production, start from etcd-production.yaml.
apiVersion: quorate.dev/v1alpha1
kind: Etcd
metadata:
  name: orders
spec:
  # Use an odd number: 3 members tolerate one failure, 5 tolerate two, and 4 only one.
  # 0 hibernates the cluster and keeps its data. It can resume only at its previous size.
  replicas: 3
  # Each member gets its own PVC. Set class to use a StorageClass other than the default.
  storage:
    size: 8Gi
