id: member-needed
doc: A voting member's pod, PVC or PersistentVolume can be deleted only if the other voting members keep quorum and the data.
resources: [v1/pods, v1/persistentvolumeclaims, v1/persistentvolumes]
protects: [etcds, externaletcds]
operations: [DELETE]
variables:
- name: isNoVoter
  expression: |
    cluster.isExternal ? variables.takesOnlyFormerMembers : cluster.voters > 0 && !variables.targets.exists(m, m.votes)
# An Etcd of one or two members can never spare a voter, so there it is enough that all others are available.
- name: canRestart
  expression: |
    (cluster.isExternal ? cluster.isTooSmall : cluster.replicas <= 2)
    ? size(variables.remaining) == cluster.voters - size(variables.targets.filter(m, m.votes))
    : variables.keepsQuorum && variables.keepsOwnMajority
# Without a quorum, a restart has nothing to lose. After a new CA, the clients get a quorum only once most pods have restarted.
- name: isBroken
  expression: cluster.isExternal && cluster.isQuorumLost || cluster.members.exists(m, m.hasReplacedCA)
- name: looksDown
  expression: '!cluster.risksData && !variables.targets.exists(m, m.looksReady)'
- name: externalCause
  expression: |
    cluster.risksData
    ? 'could lose data, because '
      + (cluster.isBlind ? 'it has no quorum or its members are unknown' : 'its other voters do not form a quorum without this member')
    : cluster.isBlind ? 'cannot see its members, and too few other pods have answered, or have been ready for 30 seconds'
    : 'would lose its quorum, because other voters are unhealthy, silent, starting or being deleted'
- name: externalRemedy
  expression: |
    'Disrupt one member at a time. If the ExternalEtcd does not become Ready, run "quorate status -n %s externaletcd/%s".'.format([
      live.external.metadata.namespace, live.external.metadata.name])
- name: externalMessage
  expression: |
    '%s is refused: %s %s.%s %s'.format([
      variables.refusedRequest, variables.etcdInMessage, variables.externalCause,
      cluster.risksData && oldSelf.kind == 'Pod' ? ' The data of this pod would not outlast it.' : '', variables.externalRemedy])
    + variables.reservationsOfOthers + variables.override + ' (member-needed)'
expression: |
  !cluster.isGuarded
  || variables.isNoVoter
  || (cluster.risksData ? variables.keepsQuorum : !variables.disruptsMember || variables.canRestart || variables.isBroken)
message: >-
  Deleting this pod or volume is refused: the Etcd would lose quorum or data. Wait until the Etcd is Ready, and delete one member at a time. (member-needed)
messageExpression: |
  cluster.isExternal ? variables.externalMessage :
  (oldSelf.kind != 'Pod'
    ? '%s is refused: %s could lose data, because its other voters do not form a quorum without this member. You can replace one PVC at a time in a Ready Etcd with three or more members. To delete all data, delete the Etcd first.'
    : live.pvcs.exists(c, c.metadata.name == 'data-' + oldSelf.metadata.name && has(c.metadata.deletionTimestamp))
    ? '%s is refused: its Terminating PVC would be deleted with it, and %s still needs that data. See the status of the Etcd for the next step.'
    : cluster.risksData
    ? '%s is refused: its PersistentVolume was deleted and could not be mounted again, and %s still needs that data. See the status of the Etcd for the next step.'
    : '%s is refused: %s would lose its quorum, because other voters are unhealthy or being deleted. Wait until the Etcd is Ready, and delete one pod at a time. To stop all members, set spec.replicas of the Etcd to 0.'
  ).format([variables.refusedRequest, variables.etcdInMessage])
  + variables.reservationsOfOthers
  + (variables.looksDown ? ' The pod is not ready, but the manager has just seen its member healthy.' + variables.override : '')
  + ' (member-needed)'
reason: FieldValueForbidden
fieldPath: .metadata.name
layers: [webhook]
binds: all-but-controller
