id: machine-delete-keeps-quorum
doc: A control plane node cannot be deleted if, according to the TalosCluster's status, etcd would lose quorum, unless the TalosCluster is deleted or being deleted.
resource: talosmachines
operations: [DELETE]
live:
  cluster:
    resource: talosclusters
    name: oldSelf.spec.clusterRef.name
  machines:
    resource: talosmachines
# A removal commits under the old membership and must leave a quorum of the new one: healthy voters
# reach the quorum of all voters, and those that stay reach the quorum of the rest.
# A member that another TalosMachine stands for too stays with that one.
# Without a report, and for a machine without a member in it, the controller asks etcd itself.
expression: |
  oldSelf.spec.role != 'controlplane'
  || live.cluster.?metadata.?deletionTimestamp.hasValue()
  || !live.cluster.?status.?members.orValue([]).exists(m, m.role == 'voter'
    && oldSelf.?status.?etcdMember.?id == optional.of(m.id))
  || live.machines.exists(m, m.metadata.name != oldSelf.metadata.name
    && m.spec.clusterRef.name == oldSelf.spec.clusterRef.name
    && m.spec.approved
    && !has(m.metadata.deletionTimestamp)
    && m.?status.?etcdMember.?id == oldSelf.?status.?etcdMember.?id)
  || (live.cluster.status.members.filter(m, m.role == 'voter' && m.healthy).size()
      >= live.cluster.status.members.filter(m, m.role == 'voter').size() / 2 + 1
    && live.cluster.status.members.filter(m, m.role == 'voter' && m.healthy && m.id != oldSelf.status.etcdMember.id).size()
      >= (live.cluster.status.members.filter(m, m.role == 'voter').size() - 1) / 2 + 1)
message: >-
  Deleting this control plane node is refused: according to the last reported status, etcd would lose quorum. Repair the unhealthy members first. They are listed in status.members of the TalosCluster. (machine-delete-keeps-quorum)
messageExpression: |
  'Deleting machine %s is refused: %d of %d etcd voters are healthy, and without it %d of %d would be. Repair or add voters first%s, then delete again. (machine-delete-keeps-quorum)'.format([
    oldSelf.metadata.name,
    live.cluster.status.members.filter(m, m.role == 'voter' && m.healthy).size(),
    live.cluster.status.members.filter(m, m.role == 'voter').size(),
    live.cluster.status.members.filter(m, m.role == 'voter' && m.healthy && m.id != oldSelf.status.etcdMember.id).size(),
    live.cluster.status.members.filter(m, m.role == 'voter').size() - 1,
    (' (unhealthy: ' + live.cluster.status.members.filter(m, m.role == 'voter' && !m.healthy).map(m, m.?name.orValue('') == '' ? m.id : m.name).join(', ') + ')').replace(' (unhealthy: )', '')])
reason: FieldValueForbidden
fieldPath: .status.etcdMember
layers: [webhook]
binds: everyone
