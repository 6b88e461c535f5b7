# Who votes and who serves in the Etcd that a request concerns, for the rules of this folder and for the webhook's reservations.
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
variables:
- name: hasCluster
  expression: live.etcd.?status.?clusterID.hasValue() && !has(live.etcd.metadata.deletionTimestamp)
# The API server deletes only the version of a pod that it has sent for review, and asks again if that has changed.
- name: pods
  expression: |
    oldSelf.kind == 'Pod' ? live.pods.filter(p, p.metadata.name != oldSelf.metadata.name) + [oldSelf] : live.pods

# The members. Only foreignVoters and members know how their pods and PVCs are named.
- name: voters
  expression: live.etcd.status.?members.orValue([]).filter(m, m.role == 'voter')
# The foreign voters of a shared cluster have no pod here, and may have the names of this Etcd's pods.
- name: foreignVoters
  expression: |
    variables.voters.filter(m,
      !m.name.matches('^' + live.etcd.metadata.name + '-[0-9]$')
      || live.etcd.status.?foreignMembers.orValue([]).exists(f, f.id == m.id))
- name: ownVoters
  expression: variables.voters.filter(m, !variables.foreignVoters.exists(f, f.id == m.id))
- name: unlistedPodNames
  expression: variables.pods.map(p, p.metadata.name).filter(name, !variables.ownVoters.exists(v, v.name == name))
# Each own voter, and each pod that the status does not list as one. name is that of the pod. voter, pod and pvc may be missing.
- name: members
  expression: |
    (variables.ownVoters.map(v, v.name) + variables.unlistedPodNames).map(name, {
      'name': dyn(name),
      'pvcName': dyn('data-' + name),
      ?'voter': variables.ownVoters.filter(v, v.name == name)[?0],
      ?'pod': variables.pods.filter(p, p.metadata.name == name)[?0],
      ?'pvc': live.pvcs.filter(c, c.metadata.name == 'data-' + name)[?0]})
- name: healthyNames
  expression: variables.members.filter(m, has(m.voter) && m.voter.healthy).map(m, m.name)
- name: reachesEtcd
  expression: variables.voters.exists(m, m.healthy)

# Their pods and their data.
- name: stayingNames
  expression: variables.members.filter(m, has(m.pod) && !has(m.pod.metadata.deletionTimestamp)).map(m, m.name)
- name: readyNames
  expression: |
    variables.members.filter(m, m.?pod.?status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True')).map(m, m.name)
- name: deletedPVCNames
  expression: variables.members.filter(m, m.?pvc.?metadata.?deletionTimestamp.hasValue()).map(m, m.name)
- name: deletedVolumeNames
  expression: |
    variables.members.filter(m, m.?voter.?volumeDeleted.orValue(false) || m.?pvc.?status.?phase == optional.of('Lost')).map(m, m.name)
# A Terminating PVC goes with its pod, and a deleted volume cannot be attached again.
- name: lastMountNames
  expression: |
    variables.deletedPVCNames
    + variables.members.filter(m,
      m.name in variables.deletedVolumeNames && m.?pod.?status.?phase == optional.of('Running')).map(m, m.name)

# Who serves. A pod's condition can say something else than its member.
#
# An agent keeps its pod unready while the healthy member connects to the other voters.
- name: connectingNames
  expression: |
    variables.members.filter(m,
      m.name in variables.healthyNames
      && m.?pod.?status.?containerStatuses.orValue([]).exists(c, c.name == 'guard' && !c.ready)).map(m, m.name)
# A pod is also unready if its kubelet is silent, or a sidecar fails. The manager then keeps confirming that the member is healthy,
# and has 20 seconds to start doing so. A time far in the future counts as outdated, because it comes from a wrong clock.
- name: isStatusConfirmed
  expression: |
    [?live.etcd.status.?membersCheckedAt].exists(at, timestamp(at) > now - duration('1m') && timestamp(at) < now + duration('1m'))
- name: seenHealthyNames
  expression: |
    variables.members.filter(m,
      m.name in variables.healthyNames
      && (variables.isStatusConfirmed || m.?pod.?status.?conditions.orValue([]).exists(c,
        c.type == 'Ready' && c.?lastTransitionTime.orValue(null) != null
        && timestamp(c.lastTransitionTime) > now - duration('20s') && timestamp(c.lastTransitionTime) < now + duration('1m')))
    ).map(m, m.name)
# A pod on a dead node stays ready if no controller corrects that. status.disks shows which agents the manager reaches while it
# gets no member list. A manager that reaches nobody proves nothing, so another voter has to confirm that the quorum is lost:
# its agent answers, its etcd runs, and yet its pod is not ready.
- name: silentNames
  expression: live.etcd.status.?disks.orValue([]).filter(d, d.state == 'Unknown').map(d, d.name)
- name: hasWitness
  expression: |
    variables.members.exists(m,
      has(m.voter)
      && m.name in variables.stayingNames
      && live.etcd.status.?disks.orValue([]).exists(d, d.name == m.name && d.state == 'Log')
      && m.pod.?status.?containerStatuses.orValue([]).exists(c, c.name == 'etcd' && c.?state.?running.hasValue()))
# A pod that became ready during the outage is alive, whatever an outdated status says.
- name: readyBeforeOutageNames
  expression: |
    variables.members.filter(m,
      m.?voter.?unhealthySince.hasValue() && m.?pod.?status.?conditions.orValue([]).exists(c,
        c.type == 'Ready' && c.?lastTransitionTime.orValue(null) != null
        && timestamp(c.lastTransitionTime) < timestamp(m.voter.unhealthySince))).map(m, m.name)
- name: deadNames
  expression: |
    !variables.reachesEtcd && variables.readyNames.all(name, name in variables.silentNames) && variables.hasWitness
    ? variables.readyBeforeOutageNames
    : []
# Without a quorum no pod is ready, so a connecting member serves only beside a ready one.
- name: servingNames
  expression: |
    variables.stayingNames.filter(name,
      name in variables.readyNames && !(name in variables.deadNames)
      || name in variables.connectingNames && variables.readyNames != []
      || name in variables.seenHealthyNames)
# A manager that is cut off sees no foreign voter either, so all of those may be serving.
- name: isQuorumLost
  expression: variables.servingNames.size() + variables.foreignVoters.size() <= variables.voters.size() / 2

# What the request disrupts.
- name: isNodeDeleted
  expression: request.operation == 'DELETE' || has(oldSelf.metadata.deletionTimestamp) && self.metadata.?finalizers.orValue([]) == []
- name: newTaints
  expression: |
    self == null ? [] : self.spec.?taints.orValue([]).filter(t, t.effect == 'NoExecute' && !(t in oldSelf.spec.?taints.orValue([])))
- name: membersOnNode
  expression: variables.members.filter(m, m.?pod.?spec.?nodeName == optional.of(oldSelf.metadata.name))
# For each member on the Node, a list with the tolerations of each new taint.
- name: tolerationsOnNode
  expression: |
    variables.membersOnNode.map(m, {
      'name': m.name,
      'ofTaints': dyn(variables.newTaints.map(taint, m.pod.spec.?tolerations.orValue([]).filter(t,
        t.?effect.orValue('NoExecute') == 'NoExecute' && t.?key.orValue(taint.key) == taint.key
        && (t.?operator == optional.of('Exists') || t.?operator.orValue('Equal') == 'Equal' && t.?value == taint.?value))))})
# A toleration with tolerationSeconds only delays the eviction.
- name: namesStoppedByNode
  expression: |
    variables.tolerationsOnNode.filter(m,
      variables.isNodeDeleted || m.ofTaints.exists(tolerations, tolerations == [] || tolerations.exists(t, has(t.tolerationSeconds)))
    ).map(m, m.name)
- name: isForVolume
  expression: oldSelf.kind in ['PersistentVolumeClaim', 'PersistentVolume']
- name: targets
  expression: |
    variables.members.filter(m,
      oldSelf.kind == 'Pod' ? m.name == oldSelf.metadata.name
      : oldSelf.kind == 'PersistentVolumeClaim' ? m.pvcName == oldSelf.metadata.name
      : oldSelf.kind == 'PersistentVolume' ? m.?pvc.?spec.?volumeName == optional.of(oldSelf.metadata.name)
      : m.name in variables.namesStoppedByNode)
- name: targetNames
  expression: variables.targets.map(m, m.name)
- name: targetVoters
  expression: variables.targets.filter(m, has(m.voter))
# A Lost PVC may still be mounted, and its volume can be created again.
- name: risksData
  expression: |
    variables.isForVolume
    ? !has(oldSelf.metadata.deletionTimestamp) && oldSelf.status.phase != 'Pending'
    : variables.targetNames.exists(name, name in variables.stayingNames && name in variables.lastMountNames)
# The members that the request takes from the cluster. One that is down is lost to it already, but its data is not.
- name: disrupted
  expression: 'variables.targets.filter(m, variables.isForVolume ? variables.risksData : m.name in variables.servingNames)'

# What remains. An unready pod is never counted on, because it can be evicted without a reservation.
- name: remainingNames
  expression: |
    variables.members.filter(m,
      !(m.name in variables.targetNames)
      && m.name in variables.stayingNames && m.name in variables.readyNames
      && has(m.pvc) && !(m.name in variables.deletedPVCNames + variables.deletedVolumeNames)
      && !reservations.exists(r, r.member == m.name)).map(m, m.name)
- name: removedIDs
  expression: live.etcd.status.?removedMembers.orValue([]).map(r, r.id)
# The status can lag behind the pods, so it only ever makes another voter unavailable. If it reports nobody as
# healthy, the manager may be unable to reach etcd, and a restart is judged by the pods alone.
- name: availableOwn
  expression: |
    variables.members.filter(m,
      has(m.voter) && m.name in variables.remainingNames
      && (m.voter.healthy || !variables.reachesEtcd && !variables.risksData)
      && !(m.voter.id in variables.removedIDs)).size()
- name: available
  expression: variables.availableOwn + variables.foreignVoters.filter(m, m.healthy && !(m.id in variables.removedIDs)).size()
- name: keepsQuorum
  expression: variables.available > variables.voters.size() / 2
# The other side of a shared cluster counts on that majority, as guard.OwnVotersNeeded does for the PDB.
- name: keepsOwnMajority
  expression: variables.availableOwn > variables.ownVoters.size() / 2
- name: canNeverSpareVoter
  expression: live.etcd.spec.replicas <= 2 && variables.voters.size() <= 2
# Whoever repairs a lost quorum has to get rid of Nodes, and one or two members must not pin theirs for ever.
- name: holdsNodes
  expression: '!variables.isQuorumLost && !variables.canNeverSpareVoter'

# An agent promotes its own member, also while no manager runs. keepsQuorum knows only the voters
# in the status, and would let a fourth voter go beside one of the first three.
#
# Only a voter's pod becomes ready. A running pod that is being deleted may have been ready.
- name: newNames
  expression: |
    variables.members.filter(m,
      !has(m.voter)
      && (m.name in variables.readyNames || !(m.name in variables.stayingNames) && m.pod.?status.?phase != optional.of('Pending'))
    ).map(m, m.name)
- name: removedNames
  expression: live.etcd.status.?removedMembers.orValue([]).map(r, r.?name)
# A scale-out that is taken back becomes a scale-in before the status lists the members that have joined meanwhile.
- name: listsEveryVoter
  expression: |
    variables.ownVoters.size() >= live.etcd.spec.replicas
    && (!has(live.etcd.status.scaleOperation)
      || live.etcd.status.scaleOperation.type != 'ScalingOut'
        && variables.newNames.all(name, optional.of(name) in variables.removedNames))
- name: keepsLargerQuorum
  expression: |
    live.etcd.spec.replicas < 3
    || variables.listsEveryVoter
    || variables.newNames == []
    || !variables.disrupted.exists(m, has(m.voter) || m.name in variables.newNames)
    || variables.remainingNames.size() + variables.foreignVoters.filter(m, m.healthy).size()
      > (variables.voters.size() + variables.newNames.size()) / 2

# While the members have different data. The controller's counterpart is MayHaveOnlyGoodCopy.
- name: isDisputed
  expression: live.etcd.?status.?repair.?dataDisputed.orValue(false) && !has(live.etcd.metadata.deletionTimestamp)
# A member that falls behind during a restart receives the leader's database. A pod that is down is falling behind already.
- name: endangered
  expression: |
    variables.targets.filter(m,
      variables.isForVolume ? variables.risksData
      : m.name in variables.stayingNames
        && m.name in variables.readyNames + variables.connectingNames + variables.seenHealthyNames + variables.lastMountNames)
# The annotation chooses the data as ID@TIME, so that it counts for one dispute only.
- name: choiceSuffix
  expression: "'@' + string(int(timestamp(live.etcd.status.repair.disputedSince)))"
- name: chosenGroups
  expression: |
    live.etcd.status.repair.?dataGroups.orValue([]).filter(g, g.members.exists(id,
      live.etcd.metadata.?annotations[?'quorate.dev/trust-member'] == optional.of(id + variables.choiceSuffix)))
# Once the annotation has chosen a group, the members of the other groups are free.
- name: risksOnlyGoodCopy
  expression: |
    variables.endangered.exists(m,
      has(m.voter)
      && !(m.voter.id in live.etcd.status.repair.?corruptMembers.orValue([]))
      && variables.chosenGroups.all(g, m.voter.id in g.members))
- name: howToChooseData
  expression: |
    live.etcd.status.repair.dataGroups.map(g,
      ' To keep the data of %s, run "kubectl annotate --overwrite -n %s etcd/%s quorate.dev/trust-member=%s".'.format([
        live.etcd.status.members.filter(m, m.id in g.members).map(m, m.name).join(' and '),
        live.etcd.metadata.namespace, live.etcd.metadata.name, g.members[0] + variables.choiceSuffix])).join('')
- name: howToEndDispute
  expression: |
    variables.chosenGroups != [] ? ' Its data was chosen. Wait until the other members have been replaced.' : variables.howToChooseData

# For the messages.
- name: refusedRequest
  expression: |
    '%s %s'.format([
      oldSelf.kind == 'Node' && !variables.isNodeDeleted ? 'Tainting Node'
      : 'Deleting ' + {'Pod': 'pod', 'PersistentVolumeClaim': 'PVC'}[?oldSelf.kind].orValue(oldSelf.kind),
      oldSelf.metadata.name])
# A Node has no namespace that would tell which Etcd is meant.
- name: etcdInMessage
  expression: "(has(oldSelf.metadata.namespace) ? '' : live.etcd.metadata.namespace + '/') + live.etcd.metadata.name"
- name: reservationsOfOthers
  expression: reservations.filter(r, !(r.member in variables.targetNames)).map(r, ' ' + r.description).join('')
- name: override
  expression: |
    ' To go ahead anyway, first run "kubectl annotate %s%s/%s quorate.dev/skip-protection=true".'.format([
      has(oldSelf.metadata.namespace) ? '-n ' + oldSelf.metadata.namespace + ' ' : '', oldSelf.kind.lowerAscii(), oldSelf.metadata.name])

# The webhook reads etcdUID, presentUIDs and disruptions, and reserves the disruptions of a request that the rules admit.
- name: etcdUID
  expression: live.etcd.metadata.uid
# A reservation ends once its object is no longer among these.
- name: presentUIDs
  expression: (live.pods + live.pvcs).filter(o, !has(o.metadata.deletionTimestamp)).map(o, o.metadata.uid)
# A Node's pod is reserved even if it is down, because it may come up before Kubernetes deletes it.
- name: disruptionsByNode
  expression: |
    variables.targets.filter(m, variables.holdsNodes && m.name in variables.stayingNames)
      .map(m, {'member': m.name, 'uid': m.pod.metadata.uid})
# A forged review reserves nothing without the UID of a live object.
- name: disruptionsByDeletion
  expression: |
    variables.disrupted
      .map(m, {'member': m.name, 'uid':
        (variables.isForVolume ? m.?pvc : live.pods.filter(p, p.metadata.name == m.name)[?0]).?metadata.?uid.orValue('')})
      .filter(d, d.uid in variables.presentUIDs && (oldSelf.kind == 'PersistentVolume' || d.uid == oldSelf.metadata.uid))
- name: disruptions
  expression: |
    !variables.hasCluster || variables.canNeverSpareVoter ? []
    : oldSelf.kind == 'Node' ? variables.disruptionsByNode : variables.disruptionsByDeletion
