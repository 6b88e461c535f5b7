id: scale-in-blocked
doc: An Etcd cannot be scaled in while members are joining or bootstrap members are being removed, except to cancel a stalled scale-out.
resource: etcds
# The one exit: a scale-out that is Stalled goes back to exactly the size it began at. A creation or a join
# began at 0, which is no size to run at: there any smaller one will do, an ordinary removal that the guard proves.
expression: |
  // Refuse fewer replicas, other than 0,
  !(self.spec.replicas > 0 && self.spec.replicas < oldSelf.spec.replicas
    // while members join or bootstrap members are being removed,
    && has(oldSelf.status) && has(oldSelf.status.conditions)
    && oldSelf.status.conditions.exists(c, c.type == 'ScaleOperationInProgress'
      && c.status == 'True' && c.reason in ['ScalingOut', 'BootstrapMembersRemoval'])
    // unless that cancels a stalled scale-out.
    && !(has(oldSelf.status.scaleOperation)
      && oldSelf.status.scaleOperation.type == 'ScalingOut'
      && (oldSelf.status.scaleOperation.from == 0 || oldSelf.status.scaleOperation.from == self.spec.replicas)
      && oldSelf.status.conditions.exists(c, c.type == 'Stalled' && c.status == 'True')))
message: >-
  Scaling in is refused while members are joining or bootstrap members are being removed. Wait until condition ScaleOperationInProgress is False, then scale in again. (scale-in-blocked)
messageExpression: |
  'Scaling in from %d to %d replicas is refused: %s is in progress. Wait until condition ScaleOperationInProgress is False, then scale in again%s. (scale-in-blocked)'.format([
    oldSelf.spec.replicas, self.spec.replicas,
    oldSelf.status.conditions.filter(c, c.type == 'ScaleOperationInProgress')[0].reason,
    !has(oldSelf.status.scaleOperation) || oldSelf.status.scaleOperation.type != 'ScalingOut' ? ''
    : oldSelf.status.scaleOperation.from == 0 ? '. If the creation or join is Stalled, you can scale in to any size above 0'
    : '. If the scale-out is Stalled, you can cancel it by scaling back to exactly %d'.format([oldSelf.status.scaleOperation.from])])
reason: FieldValueForbidden
fieldPath: .spec.replicas
layers: [crd, webhook, vap]
binds: everyone
