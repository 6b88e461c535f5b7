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
variables:
# Nobody counts on a machine that is not approved and has no member. A voter whose approval is gone is still a voter.
- name: isStranger
  expression: '!oldSelf.spec.approved && !oldSelf.?status.?etcdMember.hasValue()'
- name: isClusterDeleted
  expression: live.cluster == null || has(live.cluster.metadata.deletionTimestamp)
- name: otherControlPlanes
  expression: |
    live.machines.filter(m, m.metadata.name != oldSelf.metadata.name
      && m.spec.clusterRef.name == oldSelf.spec.clusterRef.name
      && m.spec.role == 'controlplane'
      && m.spec.approved
      && !has(m.metadata.deletionTimestamp))
# Two TalosMachines that have recorded the same member stand for one machine, which stays when one of them is deleted.
# One without a member counts by its metadata, which no other has.
- name: remaining
  expression: variables.otherControlPlanes.map(m, m.?status.?etcdMember.?id.orValue(m.metadata))
- name: hasSecondTalosMachine
  expression: oldSelf.?status.?etcdMember.?id.orValue(oldSelf.metadata) in variables.remaining
- name: remainingCount
  expression: variables.remaining.distinct().size()
expression: |
  oldSelf.spec.role != 'controlplane'
  || variables.isStranger
  || variables.isClusterDeleted
  || variables.hasSecondTalosMachine
  || variables.remainingCount >= live.cluster.spec.controlPlane.count
message: >-
  Deleting this control plane node is refused: fewer than spec.controlPlane.count would remain. Approve a replacement control plane node first, or lower spec.controlPlane.count (to 1, 3 or 5) to shrink the cluster. If the node is down, create the approved TalosMachine of its replacement and delete this one before the replacement joins. (machine-delete-below-count)
messageExpression: |
  'Deleting machine %s is refused: %d approved control plane nodes would remain%s, and cluster %s requires %d. Approve a replacement control plane node first, or lower spec.controlPlane.count (to 1, 3 or 5) to shrink the cluster. If the node is down, create the approved TalosMachine of its replacement and delete this one before the replacement joins. (machine-delete-below-count)'.format([
    oldSelf.metadata.name, variables.remainingCount,
    variables.remainingCount < variables.remaining.size() ? ' (TalosMachines with the same etcd member count as one)' : '',
    oldSelf.spec.clusterRef.name, live.cluster.spec.controlPlane.count])
reason: FieldValueForbidden
fieldPath: .spec.role
layers: [webhook]
binds: everyone
