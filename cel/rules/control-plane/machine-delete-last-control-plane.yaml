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
# Not approved and without a member is a stranger, whom nobody counts on; a voter without approval is a voter.
expression: |
  oldSelf.spec.role != 'controlplane'
  || (!oldSelf.spec.approved && !oldSelf.?status.?etcdMember.hasValue())
  || live.cluster == null
  || has(live.cluster.metadata.deletionTimestamp)
  || live.machines.exists(m, m.metadata.name != oldSelf.metadata.name
    && m.spec.clusterRef.name == oldSelf.spec.clusterRef.name
    && m.spec.role == 'controlplane'
    && m.spec.approved
    && !has(m.metadata.deletionTimestamp))
message: >-
  Deleting the last control plane node is refused: the cluster and its etcd data would be lost. Approve another control plane node first, or delete the TalosCluster to remove the entire cluster. (machine-delete-last-control-plane)
messageExpression: |
  'Deleting machine %s is refused: cluster %s has no other approved control plane node, so its etcd data would be lost. Approve another control plane node first, or delete the TalosCluster to remove the entire cluster. (machine-delete-last-control-plane)'.format([
    oldSelf.metadata.name, oldSelf.spec.clusterRef.name])
reason: FieldValueForbidden
fieldPath: .metadata.name
layers: [webhook]
binds: everyone
