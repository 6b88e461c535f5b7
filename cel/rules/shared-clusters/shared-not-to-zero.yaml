id: shared-not-to-zero
doc: An Etcd cannot be hibernated while it shares its cluster, whether it has joined other members or they have joined it.
resource: etcds
expression: |
  !(self.spec.replicas == 0 && oldSelf.spec.replicas > 0 && has(oldSelf.status)
    && (has(oldSelf.status.bootstrapWithExistingClusterMembers) && oldSelf.status.bootstrapWithExistingClusterMembers.size() > 0
      || has(oldSelf.status.conditions) && oldSelf.status.conditions.exists(c, c.type == 'ClusterShared' && c.status == 'True')))
message: >-
  Scaling to 0 is refused while the cluster also has members of others: stopping the members of this Etcd could cause the shared cluster to lose quorum. Finish or cancel the migration, wait until condition ClusterShared is gone, then scale to 0. (shared-not-to-zero)
messageExpression: |
  // Without bootstrap members, the others have joined this Etcd.
  !(has(oldSelf.status.bootstrapWithExistingClusterMembers) && oldSelf.status.bootstrapWithExistingClusterMembers.size() > 0)
  ? 'Scaling to 0 is refused while the cluster also has members of others: stopping the members of this Etcd could cause the shared cluster to lose quorum. Finish or cancel the migration, wait until condition ClusterShared is gone, then scale to 0. (shared-not-to-zero)'
  : 'Scaling from %d to 0 is refused while the cluster still has bootstrap members (%d, including %s): stopping the members of this Etcd could cause the shared cluster to lose quorum. %s, then scale to 0%s. (shared-not-to-zero)'.format([
    oldSelf.spec.replicas,
    oldSelf.status.bootstrapWithExistingClusterMembers.size(), oldSelf.status.bootstrapWithExistingClusterMembers[0].name,
    // The next step depends on whether the field is still set, and whether the Etcd is scaling.
    !(has(oldSelf.spec.etcd) && has(oldSelf.spec.etcd.bootstrapWithExistingCluster))
    ? 'bootstrapWithExistingCluster is already unset: wait until the bootstrap members are removed and condition ScaleOperationInProgress is False'
    : has(oldSelf.status.conditions) && oldSelf.status.conditions.exists(c, c.type == 'ScaleOperationInProgress'
        && c.status == 'True' && c.reason in ['ScalingIn', 'ScalingOut'])
    ? 'Wait until condition ScaleOperationInProgress is False, unset bootstrapWithExistingCluster, wait again'
    : 'Unset bootstrapWithExistingCluster, wait until condition ScaleOperationInProgress is False',
    // A scale-out from 0 is the join.
    has(oldSelf.status.scaleOperation) && oldSelf.status.scaleOperation.type == 'ScalingOut' && oldSelf.status.scaleOperation.from == 0
    ? '. If the join is Stalled, you can reduce spec.replicas (but not to 0) or delete this Etcd' : ''])
reason: FieldValueForbidden
fieldPath: .spec.replicas
layers: [crd, webhook, vap]
binds: everyone
