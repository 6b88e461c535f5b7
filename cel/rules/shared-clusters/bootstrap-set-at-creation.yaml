id: bootstrap-set-at-creation
doc: bootstrapWithExistingCluster can be set only when the Etcd is created, or set again for members whose removal has not started.
resource: etcds
# Members still recorded as joined may return: that takes back an unset before anything was removed.
expression: |
  !(self.spec.?etcd.?bootstrapWithExistingCluster.hasValue()
    && !oldSelf.spec.?etcd.?bootstrapWithExistingCluster.hasValue()
    && !self.spec.etcd.bootstrapWithExistingCluster.members.all(m,
      has(oldSelf.status) && has(oldSelf.status.bootstrapWithExistingClusterMembers)
      && oldSelf.status.bootstrapWithExistingClusterMembers.exists(j, j.name == m.name)))
message: >-
  Setting bootstrapWithExistingCluster on an existing Etcd is refused: it already has its own members and data. Create a new Etcd with this field instead. (bootstrap-set-at-creation)
reason: FieldValueForbidden
fieldPath: .spec.etcd
layers: [crd, webhook, vap]
binds: everyone
