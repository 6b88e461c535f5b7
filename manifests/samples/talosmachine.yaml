# A control plane node of the cluster in taloscluster.yaml. Create one TalosMachine for each
# machine.
#
# Deleting a control plane TalosMachine removes its etcd member first. The deletion is
# allowed only if the cluster keeps quorum and its declared number of control plane nodes,
# and must be confirmed with an annotation:
#
#   kubectl annotate talosmachine factory-cp-1 quorate.dev/allow-delete=true
#   kubectl delete talosmachine factory-cp-1
apiVersion: quorate.dev/v1alpha1
kind: TalosMachine
metadata:
  name: factory-cp-1
spec:
  # clusterRef and role are immutable. To change them, create a new TalosMachine.
  clusterRef:
    name: factory
  role: controlplane # or worker
  # Optional. Defaults to the hostname that Talos reports.
  hostname: factory-cp-1
  # The address of the Talos machine API. The port defaults to 50000.
  endpoint: 192.0.2.11
  # Only approved machines are counted and used to manage etcd.
  approved: true
