# Who votes and who serves in the Etcd or the ExternalEtcd that a request concerns, for the rules of this folder and for the
# webhook's reservations.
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
- name: isExternal
  expression: live.external != null
- name: etcd
  expression: 'variables.isExternal ? live.external : live.etcd'
# The StatefulSet controller records a new revision only after it has deleted the first pod.
- name: isRollingUpdate
  expression: |
    live.statefulSet != null
    && live.statefulSet.metadata.?annotations[?'quorate.dev/skip-protection'] != optional.of('true')
    && (live.statefulSet.metadata.?generation != live.statefulSet.?status.?observedGeneration
      || live.statefulSet.status.?updateRevision != oldSelf.metadata.?labels[?'controller-revision-hash'])
# Without credentials for each controller, the garbage collector has the same user name as the StatefulSet controller.
# A match condition cannot see the annotations of an evicted pod or of a scaled StatefulSet.
- name: isExempt
  expression: |
    oldSelf.metadata.?annotations[?'quorate.dev/skip-protection'] == optional.of('true')
    || request.userInfo.username in ['system:kube-controller-manager', 'system:serviceaccount:kube-system:statefulset-controller']
      && !variables.isRollingUpdate
# An ExternalEtcd's volumes may have data, even if its members have never responded.
- name: hasCluster
  expression: |
    variables.isExternal
    ? !variables.isExempt
    : live.etcd.?status.?clusterID.hasValue() && !has(live.etcd.metadata.deletionTimestamp)
- name: replicas
  expression: |
    !variables.isExternal ? live.etcd.spec.replicas
    : live.statefulSet == null ? live.external.status.statefulSet.replicas : live.statefulSet.spec.replicas
# The API server deletes only the version of a pod that it has sent for review, and asks again if that has changed.
- name: pods
  expression: |
    oldSelf.kind == 'Pod' ? live.pods.filter(p, p.metadata.name != oldSelf.metadata.name) + [oldSelf] : live.pods

# The members. Only the variables up to members know how their pods and PVCs are named.
- name: voters
  expression: variables.etcd.status.?members.orValue([]).filter(m, m.role == 'voter')
# The foreign voters of a shared cluster have no pod here, and may have the names of this Etcd's pods.
- name: foreignVoters
  expression: |
    variables.voters.filter(m,
      variables.isExternal
      ? !has(m.pod)
      : !m.name.matches('^' + live.etcd.metadata.name + '-[0-9]$')
        || live.etcd.status.?foreignMembers.orValue([]).exists(f, f.id == m.id))
- name: ownVoters
  expression: variables.voters.filter(m, !variables.foreignVoters.exists(f, f.id == m.id))
# A chart's pod adds its own member as it starts, so each replica may vote before the status lists it.
- name: voterCount
  expression: |
    variables.isExternal
    ? [variables.voters.size(), variables.foreignVoters.size() + variables.replicas].max()
    : variables.voters.size()
- name: listedPodNames
  expression: variables.ownVoters.map(v, v.?pod.orValue(v.name))
- name: unlistedPodNames
  expression: variables.pods.map(p, p.metadata.name).filter(name, !(name in variables.listedPodNames))
- name: claimTemplates
  expression: "variables.isExternal ? live.external.status.statefulSet.?claimTemplates.orValue([]) : ['data']"
# Each own voter, and each pod that the status does not list as one. name is that of the pod. voter and pod may be missing.
- name: members
  expression: |
    (variables.listedPodNames + variables.unlistedPodNames).map(name, {
      'name': dyn(name),
      ?'voter': variables.ownVoters.filter(v, v.?pod.orValue(v.name) == name)[?0],
      ?'pod': variables.pods.filter(p, p.metadata.name == name)[?0],
      'pvcs': dyn(live.pvcs.filter(c, variables.claimTemplates.exists(t, c.metadata.name == t + '-' + name)))})
- name: firstOrdinal
  expression: live.statefulSet.spec.?ordinals.?start.orValue(0)
# The pods that an ExternalEtcd's StatefulSet no longer wants. Kubernetes stops them one at a time.
- name: condemnedNames
  expression: |
    variables.members.map(m, m.name).filter(name,
      live.statefulSet != null
      && (int(name.find('[0-9]+$')) < variables.firstOrdinal || int(name.find('[0-9]+$')) >= variables.firstOrdinal + variables.replicas))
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
  expression: variables.members.filter(m, m.pvcs.exists(c, has(c.metadata.deletionTimestamp))).map(m, m.name)
- name: deletedVolumeNames
  expression: |
    variables.members.filter(m,
      m.?voter.?volumeDeleted.orValue(false) || m.pvcs.exists(c, c.?status.?phase == optional.of('Lost'))).map(m, m.name)
- name: isEphemeral
  expression: live.external.?status.?statefulSet.?ephemeral.orValue(false)
# A Terminating PVC goes with its pod, and a deleted volume cannot be attached again.
- name: lastMountNames
  expression: |
    variables.deletedPVCNames
    + variables.members.filter(m, variables.isEphemeral && m.?pod.?status.?phase != optional.of('Pending')).map(m, m.name)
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
    [?variables.etcd.status.?membersCheckedAt].exists(at, timestamp(at) > now - duration('1m') && timestamp(at) < now + duration('1m'))
- name: isUnknown
  expression: variables.isExternal && !variables.isStatusConfirmed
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
# A chart's pod may have no probe, so only the status says who serves. If that is unknown, the cluster may be broken, and a restart
# must be possible. A confirmed status without a healthy member may be only an election.
- name: externalServingNames
  expression: |
    variables.listedPodNames.filter(name, variables.isStatusConfirmed && (name in variables.healthyNames || !variables.reachesEtcd))
# Without a quorum no pod of an Etcd is ready, so a connecting member serves only beside a ready one.
- name: servingNames
  expression: |
    variables.stayingNames.filter(name,
      variables.isExternal
      ? name in variables.externalServingNames
      : name in variables.readyNames && !(name in variables.deadNames)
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
- name: deletesPVCs
  expression: self.spec.?persistentVolumeClaimRetentionPolicy.?whenScaled == optional.of('Delete')
- name: newFirstOrdinal
  expression: self.spec.?ordinals.?start.orValue(0)
# The webhook presents the creation of a StatefulSet as an update, because it takes over the pods that an earlier one has left.
- name: namesOutsideNewRange
  expression: |
    variables.members.filter(m, live.statefulSet != null || has(m.pod)).map(m, m.name).filter(name,
      int(name.find('[0-9]+$')) < variables.newFirstOrdinal || int(name.find('[0-9]+$')) >= variables.newFirstOrdinal + self.spec.replicas)
# A changed retention policy also applies to the pods that are still stopping.
- name: namesStoppedByScale
  expression: |
    variables.namesOutsideNewRange.filter(name,
      !(name in variables.condemnedNames)
      || variables.deletesPVCs && oldSelf.spec.?persistentVolumeClaimRetentionPolicy.?whenScaled != optional.of('Delete'))
- name: namesStoppedIndirectly
  expression: "oldSelf.kind == 'Node' ? variables.namesStoppedByNode : variables.namesStoppedByScale"
- name: isForVolume
  expression: oldSelf.kind in ['PersistentVolumeClaim', 'PersistentVolume']
- name: namesOnVolume
  expression: variables.members.filter(m, m.pvcs.exists(c, c.?spec.?volumeName == optional.of(oldSelf.metadata.name))).map(m, m.name)
- name: targets
  expression: |
    variables.members.filter(m,
      oldSelf.kind == 'Pod' ? m.name == oldSelf.metadata.name && !(m.name in variables.condemnedNames)
      : oldSelf.kind == 'PersistentVolumeClaim' ? variables.claimTemplates.exists(t, oldSelf.metadata.name == t + '-' + m.name)
      : oldSelf.kind == 'PersistentVolume' ? m.name in variables.namesOnVolume
      : m.name in variables.namesStoppedIndirectly)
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

# What remains. A chart's new pod may be ready long before its member has started, so the status has to be about that very pod.
- name: unconfirmedNames
  expression: |
    variables.members.filter(m,
      variables.isUnknown || variables.isExternal && m.?voter.?podUID != m.?pod.?metadata.?uid).map(m, m.name)
- name: excludedNames
  expression: |
    variables.targetNames + variables.condemnedNames + variables.unconfirmedNames + variables.deletedPVCNames + variables.deletedVolumeNames
# A chart's probe may fail while its member votes, as Bitnami's does on a full database. Then a later check by the manager decides.
- name: confirmedUnreadyNames
  expression: |
    variables.members.filter(m, variables.isExternal && m.?pod.?status.?conditions.orValue([]).exists(c,
      c.type == 'Ready' && c.?lastTransitionTime.orValue(null) != null
      && timestamp(c.lastTransitionTime) < timestamp(live.external.status.membersCheckedAt))).map(m, m.name)
# An Etcd's unready pod is never counted on, because it can be evicted without a reservation.
- name: remainingNames
  expression: |
    variables.members.filter(m,
      !(m.name in variables.excludedNames)
      && m.name in variables.stayingNames && (m.name in variables.readyNames || m.name in variables.confirmedUnreadyNames)
      && m.pvcs.size() == variables.claimTemplates.size()
      && !reservations.exists(r, r.member == m.name)).map(m, m.name)
- name: removedIDs
  expression: variables.etcd.status.?removedMembers.orValue([]).map(r, r.id)
# The status can lag behind the pods, so it only ever makes another voter unavailable. If it reports nobody as
# healthy, the manager may be unable to reach etcd, and a restart is judged by the pods alone.
- name: availableOwn
  expression: |
    variables.members.filter(m,
      has(m.voter) && m.name in variables.remainingNames
      && (m.voter.healthy || !variables.reachesEtcd && !variables.risksData)
      && !(m.voter.id in variables.removedIDs)).size()
- name: available
  expression: |
    variables.availableOwn + variables.foreignVoters.filter(m, m.healthy && !(m.id in variables.removedIDs) && !variables.isUnknown).size()
- name: keepsQuorum
  expression: variables.available > variables.voterCount / 2
# The other side of a shared cluster counts on that majority, as guard.OwnVotersNeeded does for the PDB.
- name: keepsOwnMajority
  expression: variables.isExternal || variables.availableOwn > variables.ownVoters.size() / 2
- name: canNeverSpareVoter
  expression: variables.replicas <= 2 && variables.voterCount <= 2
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
    variables.isExternal
    || live.etcd.spec.replicas < 3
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
- name: etcdKind
  expression: "variables.isExternal ? 'ExternalEtcd' : 'Etcd'"
# A Node has no namespace that would tell which Etcd is meant.
- name: etcdInMessage
  expression: |
    variables.etcdKind + ' '
    + (has(oldSelf.metadata.namespace) ? '' : variables.etcd.metadata.namespace + '/') + variables.etcd.metadata.name
- name: reservationsOfOthers
  expression: reservations.filter(r, !(r.member in variables.targetNames)).map(r, ' ' + r.description).join('')
- name: override
  expression: |
    ' To go ahead anyway, first run "kubectl annotate %s%s/%s quorate.dev/skip-protection=true".'.format([
      has(oldSelf.metadata.namespace) ? '-n ' + oldSelf.metadata.namespace + ' ' : '', oldSelf.kind.lowerAscii(), oldSelf.metadata.name])

# The webhook reads etcdUID, presentUIDs and disruptions, and reserves the disruptions of a request that the rules admit.
- name: etcdUID
  expression: variables.etcd.metadata.uid
# A reservation ends once its object is no longer among these.
- name: presentUIDs
  expression: (live.pods + live.pvcs).filter(o, !has(o.metadata.deletionTimestamp)).map(o, o.metadata.uid)
# The pod of a Node or of a StatefulSet is reserved even if it is down, because it may come up before Kubernetes deletes it.
- name: indirectDisruptions
  expression: |
    variables.targets.filter(m, variables.holdsNodes && m.name in variables.stayingNames)
      .map(m, {'member': m.name, 'uid': m.pod.metadata.uid})
# The same holds for a chart's pod, whose member may be up before the status says so.
- name: deletedMembers
  expression: |
    variables.isExternal && !variables.isUnknown && !variables.isForVolume ? variables.targets : variables.disrupted
- name: requestedPVCs
  expression: |
    live.pvcs.filter(c, (oldSelf.kind == 'PersistentVolume' ? c.?spec.?volumeName.orValue('') : c.metadata.name) == oldSelf.metadata.name)
# A forged review reserves nothing without the UID of a live object.
- name: disruptionsByDeletion
  expression: |
    variables.deletedMembers
      .map(m, {'member': m.name, 'uid':
        (variables.isForVolume ? variables.requestedPVCs : live.pods.filter(p, p.metadata.name == m.name))[?0].?metadata.?uid.orValue('')})
      .filter(d, d.uid in variables.presentUIDs && (oldSelf.kind == 'PersistentVolume' || d.uid == oldSelf.metadata.uid))
- name: disruptions
  expression: |
    !variables.hasCluster || variables.canNeverSpareVoter ? []
    : oldSelf.kind in ['Node', 'StatefulSet'] ? variables.indirectDisruptions : variables.disruptionsByDeletion
