id: bootstrap-readd-blocked
doc: A bootstrap member cannot be added back to the list while it is being removed.
resource: etcds
expression: |
  // Refuse if the new spec names an existing cluster,
  !(self.spec.?etcd.?bootstrapWithExistingCluster.hasValue()
    // and bootstrap members are being removed,
    && has(oldSelf.status) && has(oldSelf.status.conditions)
    && oldSelf.status.conditions.exists(c, c.type == 'ScaleOperationInProgress'
      && c.status == 'True' && c.reason == 'BootstrapMembersRemoval')
    // and a member that the status still records is in the new list,
    && has(oldSelf.status.bootstrapWithExistingClusterMembers)
    && oldSelf.status.bootstrapWithExistingClusterMembers.exists(j,
      self.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == j.name)
      // but not in the old list.
      && !(has(oldSelf.spec.etcd) && has(oldSelf.spec.etcd.bootstrapWithExistingCluster)
        && oldSelf.spec.etcd.bootstrapWithExistingCluster.members.exists(o, o.name == j.name))))
message: >-
  Adding back a bootstrap member is refused while BootstrapMembersRemoval is in progress. Wait until condition ScaleOperationInProgress is False. A removed member can rejoin only as a new member. (bootstrap-readd-blocked)
messageExpression: |
  'Adding back bootstrap member %s is refused: BootstrapMembersRemoval is in progress. Wait until condition ScaleOperationInProgress is False. A removed member can rejoin only as a new member. (bootstrap-readd-blocked)'.format([
    oldSelf.status.bootstrapWithExistingClusterMembers.filter(j,
      self.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == j.name)
      && !(has(oldSelf.spec.etcd) && has(oldSelf.spec.etcd.bootstrapWithExistingCluster)
        && oldSelf.spec.etcd.bootstrapWithExistingCluster.members.exists(o, o.name == j.name)))[0].name])
reason: FieldValueForbidden
fieldPath: .spec.etcd
layers: [crd, webhook, vap]
binds: everyone
