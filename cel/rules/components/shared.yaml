# What the rules of this folder share. The variable cluster lists the members of the Etcd or the ExternalEtcd that a request concerns.
# guard/members makes it from the request and these objects, and describes its fields.
live:
  etcd:
    resource: etcds
    name: etcdName
  pods:
    resource: v1/pods
    selector: &own "'app.kubernetes.io/name=etcd,app.kubernetes.io/managed-by=quorate,app.kubernetes.io/instance=' + etcdName"
  pvcs:
    resource: v1/persistentvolumeclaims
    selector: *own
  # For an ExternalEtcd, live.etcd is null, and the webhook finds the pods and the PVCs by its status.
  external:
    resource: externaletcds
    name: etcdName
    external: true
  statefulSet:
    resource: apps/v1/statefulsets
    name: etcdName
    external: true
variables:
- name: targets
  expression: cluster.members.filter(m, m.isTarget)
- name: disruptsMember
  expression: cluster.members.exists(m, m.isDisrupted)
# The voters that are left after the request. Where data is at stake, a ready pod is not enough.
- name: remaining
  expression: cluster.members.filter(m, m.isCountedOn && !m.isTarget && (m.isHealthy || !cluster.risksData))
# A manager that cannot see the members lets only one pod go at a time.
- name: keepsQuorum
  expression: size(variables.remaining) > cluster.voters / 2 && (!cluster.isBlind || size(variables.remaining) >= cluster.replicas - 1)
# The voters do not need a pod without a member. But a status that is older than a scale-out may lack that member, and a voter that is
# down outside the StatefulSet may be that member.
- name: takesOnlyFormerMembers
  expression: |
    live.external.status.statefulSet.replicas == cluster.replicas
    && variables.targets.all(m, !m.votes && !m.mayServe)
    && cluster.members.all(m, !m.isForeign || m.isHealthy)
    && size(variables.remaining) > cluster.listedVoters / 2
# Only a person can tell which side of a split has the data that matters.
- name: destroysDivergedData
  expression: cluster.isSplit && cluster.risksData || cluster.members.exists(m, m.isDiverged && m.losesData)
# The other side of a shared cluster counts on that majority, as guard.OwnVotersNeeded does for the PDB.
- name: keepsOwnMajority
  expression: |
    cluster.isExternal
    || size(variables.remaining.filter(m, !m.isForeign)) > size(cluster.members.filter(m, m.votes && !m.isForeign)) / 2
# keepsQuorum knows only the voters in the status, and would let a fourth voter go beside one of the first three.
- name: newVoters
  expression: cluster.members.filter(m, cluster.isGrowing && m.mayHaveJoined)
- name: keepsLargerQuorum
  expression: |
    variables.newVoters == []
    || !cluster.members.exists(m, m.isDisrupted && (m.votes || m.mayHaveJoined))
    || size(cluster.members.filter(m, m.isForeign ? m.isHealthy : m.staysReady && !m.isTarget))
      > (cluster.voters + size(variables.newVoters)) / 2

# For the messages.
- name: refusedRequest
  expression: |
    '%s %s'.format([
      oldSelf.kind == 'Node' && request.operation == 'UPDATE' && !has(oldSelf.metadata.deletionTimestamp) ? 'Tainting Node'
      : 'Deleting ' + {'Pod': 'pod', 'PersistentVolumeClaim': 'PVC'}[?oldSelf.kind].orValue(oldSelf.kind),
      oldSelf.metadata.name])
- name: etcd
  expression: 'cluster.isExternal ? live.external : live.etcd'
- name: etcdKind
  expression: "cluster.isExternal ? 'ExternalEtcd' : 'Etcd'"
# A Node has no namespace that would tell which Etcd is meant.
- name: etcdInMessage
  expression: |
    variables.etcdKind + ' '
    + (has(oldSelf.metadata.namespace) ? '' : variables.etcd.metadata.namespace + '/') + variables.etcd.metadata.name
- name: targetNames
  expression: variables.targets.map(m, m.name)
- name: reservationsOfOthers
  expression: reservations.filter(r, !(r.member in variables.targetNames)).map(r, ' ' + r.description).join('')
- name: override
  expression: |
    ' To go ahead anyway, first run "kubectl annotate %s%s/%s quorate.dev/skip-protection=true".'.format([
      has(oldSelf.metadata.namespace) ? '-n ' + oldSelf.metadata.namespace + ' ' : '', oldSelf.kind.lowerAscii(), oldSelf.metadata.name])
- name: statefulSetOverride
  expression: |
    live.statefulSet == null ? ' To go ahead anyway, give it the annotation quorate.dev/skip-protection=true.' : variables.override
# The annotation chooses the data as ID@TIME, so that it counts for one dispute only.
- name: choiceSuffix
  expression: "'@' + string(int(timestamp(live.etcd.status.repair.disputedSince)))"
- name: isDataChosen
  expression: |
    live.etcd.status.repair.?dataGroups.orValue([]).exists(g, g.members.exists(id,
      live.etcd.metadata.?annotations[?'quorate.dev/trust-member'] == optional.of(id + variables.choiceSuffix)))
- name: howToChooseData
  expression: |
    live.etcd.status.repair.dataGroups.map(g,
      ' To keep the data of %s, run "kubectl annotate --overwrite -n %s etcd/%s quorate.dev/trust-member=%s".'.format([
        live.etcd.status.members.filter(m, m.id in g.members).map(m, m.name).join(' and '),
        live.etcd.metadata.namespace, live.etcd.metadata.name, g.members[0] + variables.choiceSuffix])).join('')
- name: howToEndDispute
  expression: |
    variables.isDataChosen ? ' Its data was chosen. Wait until the other members have been replaced.' : variables.howToChooseData
