id: machine-delete-last-control-plane
doc: The last approved control plane node cannot be deleted, unless its TalosCluster is deleted or being deleted.
resource: talosmachines
operations: [DELETE]
live:
  cluster:
    resource: talosclusters
    name: oldSelf.spec.clusterRef.name
  machines:
    resource: talosmachines
variables:
# Nobody counts on a machine that is not approved and has no member. A voter whose approval is gone is still a voter.
- name: isStranger
  expression: '!oldSelf.spec.approved && !oldSelf.?status.?etcdMember.hasValue()'
- name: isClusterDeleted
  expression: live.cluster == null || has(live.cluster.metadata.deletionTimestamp)
- name: hasOtherControlPlane
  expression: |
    live.machines.exists(m, m.metadata.name != oldSelf.metadata.name
      && m.spec.clusterRef.name == oldSelf.spec.clusterRef.name
      && m.spec.role == 'controlplane'
      && m.spec.approved
      && !has(m.metadata.deletionTimestamp))
expression: |
  oldSelf.spec.role != 'controlplane' || variables.isStranger || variables.isClusterDeleted || variables.hasOtherControlPlane
message: >-
  Deleting the last control plane node is refused: the cluster and its etcd data would be lost. Approve another control plane node first, or delete the TalosCluster to remove the entire cluster. (machine-delete-last-control-plane)
messageExpression: |
  'Deleting machine %s is refused: cluster %s has no other approved control plane node, so its etcd data would be lost. Approve another control plane node first, or delete the TalosCluster to remove the entire cluster. (machine-delete-last-control-plane)'.format([
    oldSelf.metadata.name, oldSelf.spec.clusterRef.name])
reason: FieldValueForbidden
fieldPath: .metadata.name
layers: [webhook]
binds: everyone
