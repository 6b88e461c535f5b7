id: scale-down-keeps-quorum
doc: An ExternalEtcd's StatefulSet can be scaled down, or recreated smaller, only if the remaining voters are a quorum of the current ones.
resource: apps/v1/statefulsets
protects: [externaletcds]
subresources: ['', scale]
operations: [UPDATE]
variables:
# A status that is older than a scale-out may lack its voters.
- name: stopsNoVoter
  expression: |
    !cluster.isBlind && !cluster.risksData && !variables.targets.exists(m, m.votes)
    && live.external.status.statefulSet.replicas == oldSelf.spec.replicas
# Ready pods are not enough, because a stopped member stays away for good.
- name: leavesQuorum
  expression: '!cluster.isBlind && (variables.keepsQuorum || variables.takesOnlyFormerMembers) && !variables.destroysDivergedData'
# A broken cluster is restarted or restored from zero replicas.
- name: stopsBrokenCluster
  expression: cluster.isBlind && (cluster.isQuorumLost || !variables.disruptsMember) && self.spec.replicas == 0 && !cluster.risksData
- name: removals
  expression: variables.targets.filter(m, m.votes).map(m, '"etcdctl member remove %s"'.format([m.id])).join(' and ')
# The webhook has the manager check the members first, because a chart's hook may have removed some a moment ago.
- name: awaitsCheck
  expression: has(live.external.status.notice) && !live.external.status.notice.?checked.orValue(false)
- name: shortfall
  expression: |
    'would keep %d of %d voters, and needs %d for its quorum. '.format([size(variables.remaining), cluster.voters, cluster.voters / 2 + 1])
    + (variables.removals != '' && self.spec.replicas > 0 && cluster.members.all(m, m.isCountedOn || m.isTarget)
      ? 'Remove the members from etcd first, with %s.'.format([variables.removals])
      : 'Wait until it is Ready, and remove one member at a time.')
- name: quorumCause
  expression: |
    variables.awaitsCheck ? 'has not checked its members since this request. Try again.'
    : cluster.listedVoters < cluster.voters ? 'has pods that are not among its voters, but may be joining. Try again later.'
    : variables.shortfall
- name: cause
  expression: |
    cluster.isBlind ? 'does not know its members. It can be scaled only to 0, once the quorum is lost and if the PVCs stay.'
    : variables.destroysDivergedData ? 'has pods with the data of different clusters.'
    : variables.quorumCause
expression: |
  !cluster.isGuarded || variables.targets == [] || variables.stopsNoVoter || variables.leavesQuorum || variables.stopsBrokenCluster
message: >-
  Scaling down this StatefulSet is refused: its etcd would lose quorum or data. Remove one member at a time, or annotate the
  StatefulSet with quorate.dev/skip-protection=true. (scale-down-keeps-quorum)
messageExpression: |
  'Scaling StatefulSet %s to %d is refused: %s %s'.format([
    oldSelf.metadata.name, self.spec.replicas, variables.etcdInMessage, variables.cause])
  + (cluster.risksData ? ' The data of the stopped members would be deleted.' : '')
  + variables.reservationsOfOthers + variables.statefulSetOverride + ' (scale-down-keeps-quorum)'
reason: FieldValueForbidden
fieldPath: .spec.replicas
layers: [webhook]
binds: all-but-controller
