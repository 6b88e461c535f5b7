id: bootstrap-removal-blocked
doc: Bootstrap members cannot be removed from the list while the cluster is scaling.
resource: etcds
# Names are compared, not lists: reordering, adding or a changed URL removes nobody.
expression: |
  // Refuse if both specs name an existing cluster,
  !(oldSelf.spec.?etcd.?bootstrapWithExistingCluster.hasValue()
    && has(self.spec.etcd) && has(self.spec.etcd.bootstrapWithExistingCluster)
    // and the Etcd is scaling,
    && has(oldSelf.status) && has(oldSelf.status.conditions)
    && oldSelf.status.conditions.exists(c, c.type == 'ScaleOperationInProgress'
      && c.status == 'True' && c.reason in ['ScalingIn', 'ScalingOut'])
    // and a name is missing from the new list.
    && oldSelf.spec.etcd.bootstrapWithExistingCluster.members.exists(o,
      !self.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == o.name)))
message: >-
  Removing bootstrap members is refused while the cluster is scaling. Wait until condition ScaleOperationInProgress is False, then remove them again. (bootstrap-removal-blocked)
messageExpression: |
  'Removing bootstrap member %s is refused: %s is in progress. Wait until condition ScaleOperationInProgress is False, then remove it again%s. (bootstrap-removal-blocked)'.format([
    // The first missing name, and the operation.
    oldSelf.spec.etcd.bootstrapWithExistingCluster.members.filter(o,
      !self.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == o.name))[0].name,
    oldSelf.status.conditions.filter(c, c.type == 'ScaleOperationInProgress')[0].reason,
    // A scale-out from 0 is the join.
    has(oldSelf.status.scaleOperation) && oldSelf.status.scaleOperation.type == 'ScalingOut' && oldSelf.status.scaleOperation.from == 0
    ? '. If the join is Stalled, you can reduce spec.replicas (but not to 0) or delete this Etcd' : ''])
reason: FieldValueForbidden
fieldPath: .spec.etcd
layers: [crd, webhook, vap]
binds: everyone
