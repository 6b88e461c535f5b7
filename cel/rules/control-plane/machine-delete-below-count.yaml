id: machine-delete-below-count
doc: A control plane node cannot be deleted if fewer than spec.controlPlane.count would remain, unless its TalosCluster is deleted or being deleted.
resource: talosmachines
operations: [DELETE]
live:
  cluster:
    resource: talosclusters
    name: oldSelf.spec.clusterRef.name
  machines:
    resource: talosmachines
# Not approved and without a member is a stranger, whom nobody counts on. The approval alone says too little:
# a voter whose approval is gone is a voter all the same.
# Machines are counted, not objects: two that have recorded the same member stand for one machine, which stays
# when one of them is deleted. One without a member counts by its metadata, which no other has.
expression: |
  oldSelf.spec.role != 'controlplane'
  || (!oldSelf.spec.approved && !oldSelf.?status.?etcdMember.hasValue())
  || live.cluster == null
  || has(live.cluster.metadata.deletionTimestamp)
  || [live.machines.filter(m, m.metadata.name != oldSelf.metadata.name
    && m.spec.clusterRef.name == oldSelf.spec.clusterRef.name
    && m.spec.role == 'controlplane'
    && m.spec.approved
    && !has(m.metadata.deletionTimestamp)).map(m, m.?status.?etcdMember.?id.orValue(m.metadata))].map(remaining,
      oldSelf.?status.?etcdMember.?id.orValue(oldSelf.metadata) in remaining
      || remaining.distinct().size() >= live.cluster.spec.controlPlane.count)[0]
message: >-
  Deleting this control plane node is refused: fewer than spec.controlPlane.count would remain. Approve a replacement control plane node first, or lower spec.controlPlane.count (to 1, 3 or 5) to shrink the cluster. If the node is down, create the approved TalosMachine of its replacement and delete this one before the replacement joins. (machine-delete-below-count)
messageExpression: |
  [live.machines.filter(m, m.metadata.name != oldSelf.metadata.name
    && m.spec.clusterRef.name == oldSelf.spec.clusterRef.name
    && m.spec.role == 'controlplane'
    && m.spec.approved
    && !has(m.metadata.deletionTimestamp)).map(m, m.?status.?etcdMember.?id.orValue(m.metadata))].map(remaining,
      'Deleting machine %s is refused: %d approved control plane nodes would remain%s, and cluster %s requires %d. Approve a replacement control plane node first, or lower spec.controlPlane.count (to 1, 3 or 5) to shrink the cluster. If the node is down, create the approved TalosMachine of its replacement and delete this one before the replacement joins. (machine-delete-below-count)'.format([
        oldSelf.metadata.name, remaining.distinct().size(),
        remaining.distinct().size() < remaining.size() ? ' (TalosMachines with the same etcd member count as one)' : '',
        oldSelf.spec.clusterRef.name, live.cluster.spec.controlPlane.count]))[0]
reason: FieldValueForbidden
fieldPath: .spec.role
layers: [webhook]
binds: everyone
