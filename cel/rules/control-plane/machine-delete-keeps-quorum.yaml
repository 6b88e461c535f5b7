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
variables:
- name: voters
  expression: live.cluster.?status.?members.orValue([]).filter(m, m.role == 'voter')
# Without a report, and for a machine without a member in it, the controller asks etcd itself.
- name: isReportedVoter
  expression: variables.voters.exists(m, oldSelf.?status.?etcdMember.?id == optional.of(m.id))
# The member then stays with that one.
- name: hasSecondTalosMachine
  expression: |
    live.machines.exists(m, m.metadata.name != oldSelf.metadata.name
      && m.spec.clusterRef.name == oldSelf.spec.clusterRef.name
      && m.spec.approved
      && !has(m.metadata.deletionTimestamp)
      && m.?status.?etcdMember.?id == oldSelf.?status.?etcdMember.?id)
- name: healthyVoters
  expression: variables.voters.filter(m, m.healthy)
- name: otherHealthyVoters
  expression: variables.healthyVoters.filter(m, m.id != oldSelf.status.etcdMember.id)
# A removal commits under the old membership, and must leave a quorum of the new one.
- name: hasQuorum
  expression: variables.healthyVoters.size() >= variables.voters.size() / 2 + 1
- name: keepsQuorum
  expression: variables.otherHealthyVoters.size() >= (variables.voters.size() - 1) / 2 + 1
- name: unhealthyNames
  expression: "variables.voters.filter(m, !m.healthy).map(m, m.?name.orValue('') == '' ? m.id : m.name).join(', ')"
expression: |
  oldSelf.spec.role != 'controlplane'
  || live.cluster.?metadata.?deletionTimestamp.hasValue()
  || !variables.isReportedVoter
  || variables.hasSecondTalosMachine
  || variables.hasQuorum && variables.keepsQuorum
message: >-
  Deleting this control plane node is refused: according to the last reported status, etcd would lose quorum. Repair the unhealthy members first. They are listed in status.members of the TalosCluster. (machine-delete-keeps-quorum)
messageExpression: |
  'Deleting machine %s is refused: %d of %d etcd voters are healthy, and without it %d of %d would be. Repair or add voters first%s, then delete again. (machine-delete-keeps-quorum)'.format([
    oldSelf.metadata.name,
    variables.healthyVoters.size(), variables.voters.size(),
    variables.otherHealthyVoters.size(), variables.voters.size() - 1,
    variables.unhealthyNames == '' ? '' : ' (unhealthy: ' + variables.unhealthyNames + ')'])
reason: FieldValueForbidden
fieldPath: .status.etcdMember
layers: [webhook]
binds: everyone
