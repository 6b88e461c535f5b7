id: one-change-at-a-time
doc: One update cannot both change spec.replicas and remove bootstrap members.
resource: etcds
expression: |
  !(self.spec.replicas != oldSelf.spec.replicas
    && oldSelf.spec.?etcd.?bootstrapWithExistingCluster.hasValue()
    && !(has(self.spec.etcd) && has(self.spec.etcd.bootstrapWithExistingCluster)
      && oldSelf.spec.etcd.bootstrapWithExistingCluster.members.all(o,
        self.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == o.name))))
message: >-
  Changing replicas and removing bootstrap members in one update is refused: these operations must run one at a time. Apply one change, wait until condition ScaleOperationInProgress is False, then apply the other. (one-change-at-a-time)
messageExpression: |
  'Changing replicas from %d to %d and removing %s in one update is refused: these operations must run one at a time. Apply one change, wait until condition ScaleOperationInProgress is False, then apply the other. (one-change-at-a-time)'.format([
    oldSelf.spec.replicas, self.spec.replicas,
    has(self.spec.etcd) && has(self.spec.etcd.bootstrapWithExistingCluster)
    ? 'bootstrap member %s'.format([oldSelf.spec.etcd.bootstrapWithExistingCluster.members.filter(o,
      !self.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == o.name))[0].name])
    : 'all bootstrap members'])
reason: FieldValueForbidden
fieldPath: .spec.replicas
layers: [crd, webhook, vap]
binds: everyone
