id: bootstrap-frozen-until-joined
doc: Until all members of the Etcd have joined the existing cluster, bootstrap members cannot be added or changed, and at least one client endpoint must be kept.
resource: etcds
# Removals are bootstrap-removal-blocked's business; reordering changes nothing.
# A member that asks only new endpoints whom to join could be sent into another cluster.
expression: |
  // Refuse if both specs name an existing cluster,
  !(oldSelf.spec.?etcd.?bootstrapWithExistingCluster.hasValue()
    && has(self.spec.etcd) && has(self.spec.etcd.bootstrapWithExistingCluster)
    // and the Etcd is still joining,
    && has(oldSelf.status) && has(oldSelf.status.conditions)
    && oldSelf.status.conditions.exists(c, c.type == 'BootstrappedWithExistingCluster' && c.status != 'True')
    // and a member is new or changed,
    && (self.spec.etcd.bootstrapWithExistingCluster.members.exists(m,
        !oldSelf.spec.etcd.bootstrapWithExistingCluster.members.exists(o, o == m))
      // or no client endpoint is kept.
      || !oldSelf.spec.etcd.bootstrapWithExistingCluster.clientEndpoints.exists(o,
        self.spec.etcd.bootstrapWithExistingCluster.clientEndpoints.exists(e, e == o))))
message: >-
  Adding or changing bootstrap members, or replacing all client endpoints, is refused while this Etcd is still joining. Wait until condition BootstrappedWithExistingCluster is True, then try again. (bootstrap-frozen-until-joined)
messageExpression: |
  // Name the first member that is new or changed.
  self.spec.etcd.bootstrapWithExistingCluster.members.exists(m,
    !oldSelf.spec.etcd.bootstrapWithExistingCluster.members.exists(o, o == m))
  ? 'Adding or changing bootstrap member %s is refused while this Etcd is still joining. Wait until condition BootstrappedWithExistingCluster is True, then try again. (bootstrap-frozen-until-joined)'.format([
    self.spec.etcd.bootstrapWithExistingCluster.members.filter(m,
      !oldSelf.spec.etcd.bootstrapWithExistingCluster.members.exists(o, o == m))[0].name])
  // Otherwise the endpoints were replaced.
  : 'Replacing all client endpoints is refused while this Etcd is still joining: %s could belong to a different cluster. Keep one of the current endpoints, such as %s, or wait until condition BootstrappedWithExistingCluster is True. (bootstrap-frozen-until-joined)'.format([
    self.spec.etcd.bootstrapWithExistingCluster.clientEndpoints[0],
    oldSelf.spec.etcd.bootstrapWithExistingCluster.clientEndpoints[0]])
reason: FieldValueForbidden
fieldPath: .spec.etcd
layers: [crd, webhook, vap]
binds: everyone
