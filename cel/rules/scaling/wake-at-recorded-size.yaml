id: wake-at-recorded-size
doc: A hibernated Etcd must resume with the number of replicas that it had before hibernation.
resource: etcds
# The members and volumes of that size are what is there; another size would start without quorum or without their data.
expression: |
  !(oldSelf.spec.replicas == 0 && self.spec.replicas > 0
    && has(oldSelf.status) && has(oldSelf.status.hibernatedReplicas)
    && oldSelf.status.hibernatedReplicas != self.spec.replicas)
message: >-
  Resuming with a different number of replicas is refused: the members and PVCs from before hibernation must start first. Set spec.replicas to status.hibernatedReplicas, then scale. (wake-at-recorded-size)
messageExpression: |
  'Resuming with %d replicas is refused: the cluster was hibernated with %d members. Set spec.replicas to %d, wait until condition Ready is True, then scale. (wake-at-recorded-size)'.format([
    self.spec.replicas, oldSelf.status.hibernatedReplicas, oldSelf.status.hibernatedReplicas])
reason: FieldValueForbidden
fieldPath: .spec.replicas
layers: [crd, webhook, vap]
binds: everyone
