id: scale-out-blocked
doc: An Etcd cannot be scaled out while members are being removed.
resource: etcds
# The persisted status decides (oldSelf): a status sent along with the change lifts nothing.
# Both sizes above 0: waking and hibernating are judged by rules of their own.
expression: |
  !(oldSelf.spec.replicas > 0 && self.spec.replicas > oldSelf.spec.replicas
    && has(oldSelf.status) && has(oldSelf.status.conditions)
    && oldSelf.status.conditions.exists(c, c.type == 'ScaleOperationInProgress'
      && c.status == 'True' && c.reason in ['ScalingIn', 'BootstrapMembersRemoval']))
message: >-
  Scaling out is refused while members are being removed. Wait until condition ScaleOperationInProgress is False, then scale out again. (scale-out-blocked)
messageExpression: |
  'Scaling out from %d to %d replicas is refused: %s is in progress. Wait until condition ScaleOperationInProgress is False, then scale out again. (scale-out-blocked)'.format([
    oldSelf.spec.replicas, self.spec.replicas,
    oldSelf.status.conditions.filter(c, c.type == 'ScaleOperationInProgress')[0].reason])
reason: FieldValueForbidden
fieldPath: .spec.replicas
layers: [crd, webhook, vap]
binds: everyone
