id: sources-stay-while-asleep
doc: Bootstrap members cannot be removed while the Etcd is hibernated.
resource: etcds
# A name that is gone from the list already is being removed, or was: other changes go on.
expression: |
  // Refuse if the Etcd is hibernated,
  !(oldSelf.spec.replicas == 0
    // and a member that the status records is in the old list,
    && has(oldSelf.status) && has(oldSelf.status.bootstrapWithExistingClusterMembers)
    && has(oldSelf.spec.etcd) && has(oldSelf.spec.etcd.bootstrapWithExistingCluster)
    && oldSelf.status.bootstrapWithExistingClusterMembers.exists(j,
      oldSelf.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == j.name)
      // but not in the new list.
      && !(has(self.spec.etcd) && has(self.spec.etcd.bootstrapWithExistingCluster)
        && self.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == j.name))))
message: >-
  Removing bootstrap members is refused while this Etcd is hibernated: it has no running member to keep the data. Set spec.replicas above 0, wait until condition Ready is True, then remove them again. (sources-stay-while-asleep)
reason: FieldValueForbidden
fieldPath: .spec.etcd
layers: [crd, webhook, vap]
binds: everyone
