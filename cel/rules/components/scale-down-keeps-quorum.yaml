id: scale-down-keeps-quorum
doc: An ExternalEtcd's StatefulSet can be scaled down, or recreated smaller, only if the remaining voters are a quorum of the current ones.
resource: apps/v1/statefulsets
protects: [externaletcds]
subresources: ['', scale]
operations: [UPDATE]
variables:
- name: losesData
  expression: self.spec.?persistentVolumeClaimRetentionPolicy.?whenScaled == optional.of('Delete') || cluster.risksData
# A status that is older than a scale-out may lack its voters.
- name: stopsNoVoter
  expression: |
    !cluster.isBlind && !variables.losesData && !variables.targets.exists(m, m.votes)
    && live.external.status.statefulSet.replicas == oldSelf.spec.replicas
# Unknown members are not enough, because a missing password leaves those of a healthy cluster unknown too.
- name: hasLostQuorum
  expression: |
    live.external.status.?conditions.orValue([]).exists(c, c.type == 'Quorate' && c.status == 'False')
    || size(cluster.members.filter(m, m.looksReady || m.isForeign)) <= cluster.voters / 2
# A broken cluster is restarted or restored from zero replicas.
- name: stopsBrokenCluster
  expression: cluster.isBlind && variables.hasLostQuorum && self.spec.replicas == 0 && !variables.losesData
expression: |
  !cluster.isGuarded || variables.targets == [] || variables.stopsNoVoter || variables.keepsQuorum || variables.stopsBrokenCluster
message: >-
  Scaling down this StatefulSet is refused: its etcd would lose quorum or data. Remove one member at a time, or annotate the
  StatefulSet with quorate.dev/skip-protection=true. (scale-down-keeps-quorum)
messageExpression: |
  'Scaling StatefulSet %s to %d is refused: '.format([oldSelf.metadata.name, self.spec.replicas])
  + (!cluster.isBlind
    ? '%s would keep %d of %d voters, and needs %d for its quorum. Wait until it is Ready, and remove fewer members at a time.'.format([
      variables.etcdInMessage, size(variables.remaining), cluster.voters, cluster.voters / 2 + 1])
    : variables.etcdInMessage + ' does not know its members. It can be scaled only to 0, once the quorum is lost and if the PVCs stay.')
  + (variables.losesData ? ' The data of the stopped members would be deleted.' : '')
  + variables.reservationsOfOthers
  + (live.statefulSet == null ? ' To go ahead anyway, give it the annotation quorate.dev/skip-protection=true.' : variables.override)
  + ' (scale-down-keeps-quorum)'
reason: FieldValueForbidden
fieldPath: .spec.replicas
layers: [webhook]
binds: all-but-controller
