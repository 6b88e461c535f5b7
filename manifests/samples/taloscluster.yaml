# A Talos Linux cluster with three control plane nodes, whose etcd Quorate manages. Declare
# each machine as a TalosMachine in the same namespace. See docs/talos/setup.md.
#
#   kubectl apply -f taloscluster.yaml
#   kubectl get talosclusters,talosmachines
apiVersion: quorate.dev/v1alpha1
kind: TalosCluster
metadata:
  name: factory
spec:
  # The URL of the cluster's Kubernetes API, including the port.
  endpoint: https://k8s.factory.example.com:6443
  controlPlane:
    # 1, 3 or 5. To shrink the control plane, lower the count first, from 5 to 3 or from 3
    # to 1. To replace a node, approve the new TalosMachine before you delete the old one.
    count: 3
  # A Secret that contains the output of `talosctl gen secrets` under the key "bundle". The
  # bundle grants full access to the cluster, so only the controller should be able to read
  # it.
  secretsBundleRef:
    name: factory-talos-secrets
