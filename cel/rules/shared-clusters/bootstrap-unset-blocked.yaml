id: bootstrap-unset-blocked
doc: bootstrapWithExistingCluster, or all of spec.etcd, cannot be unset while the cluster is scaling.
resource: etcds
# A stalled join is no exception: unsetting removes the source's members, which are its quorum until this Etcd's
# members have joined. Its exits are a smaller size (scale-in-blocked) and the deletion of the Etcd.
expression: |
  !(oldSelf.spec.?etcd.?bootstrapWithExistingCluster.hasValue()
    && !(has(self.spec.etcd) && has(self.spec.etcd.bootstrapWithExistingCluster))
    && has(oldSelf.status) && has(oldSelf.status.conditions)
    && oldSelf.status.conditions.exists(c, c.type == 'ScaleOperationInProgress'
      && c.status == 'True' && c.reason in ['ScalingIn', 'ScalingOut']))
message: >-
  Unsetting bootstrapWithExistingCluster is refused while the cluster is scaling. Wait until condition ScaleOperationInProgress is False, then unset it again. (bootstrap-unset-blocked)
messageExpression: |
  'Unsetting bootstrapWithExistingCluster is refused: %s is in progress. Wait until condition ScaleOperationInProgress is False, then unset it again%s. (bootstrap-unset-blocked)'.format([
    oldSelf.status.conditions.filter(c, c.type == 'ScaleOperationInProgress')[0].reason,
    has(oldSelf.status.scaleOperation) && oldSelf.status.scaleOperation.type == 'ScalingOut' && oldSelf.status.scaleOperation.from == 0
    ? '. If the join is Stalled, you can reduce spec.replicas (but not to 0) or delete this Etcd' : ''])
reason: FieldValueForbidden
fieldPath: .spec.etcd
layers: [crd, webhook, vap]
binds: everyone
