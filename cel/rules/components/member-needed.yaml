id: member-needed
doc: A voting member's pod or PVC can be deleted only if the other voting members keep quorum and the data.
resources: [v1/pods, v1/persistentvolumeclaims]
operations: [DELETE]
live:
  etcd:
    resource: etcds
    name: oldSelf.metadata.labels['app.kubernetes.io/instance']
  pods:
    resource: v1/pods
    selector: &own >-
      'app.kubernetes.io/name=etcd,app.kubernetes.io/managed-by=quorate,app.kubernetes.io/instance=' + oldSelf.metadata.labels['app.kubernetes.io/instance']
  pvcs:
    resource: v1/persistentvolumeclaims
    selector: *own
variables:
- name: hasNothingToLose
  expression: |
    has(oldSelf.metadata.deletionTimestamp)
    || oldSelf.kind == 'PersistentVolumeClaim' && oldSelf.status.phase != 'Bound'
    || !live.etcd.?status.?clusterID.hasValue()
    || has(live.etcd.metadata.deletionTimestamp)

# The voters, as the status has them.
- name: voters
  expression: live.etcd.status.?members.orValue([]).filter(m, m.role == 'voter')
# The foreign voters of a shared cluster have no pod here, and may have the names of this Etcd's pods.
- name: foreignVoters
  expression: |
    variables.voters.filter(m,
      !m.name.matches('^' + live.etcd.metadata.name + '-[0-9]$')
      || live.etcd.status.?foreignMembers.orValue([]).exists(f, f.id == m.id))
- name: ownVoters
  expression: variables.voters.filter(m, !(m in variables.foreignVoters))
# The voter whose pod or PVC is being deleted, as a list of one or none.
- name: thisVoter
  expression: variables.ownVoters.filter(m, oldSelf.metadata.name in [string(m.name), 'data-' + m.name])
- name: isNoVoter
  expression: variables.voters != [] && variables.thisVoter == []

# The pods and the PVCs, as they are now.
- name: readyPods
  expression: live.pods.filter(p, p.status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True'))
- name: servingPodNames
  expression: variables.readyPods.filter(p, !has(p.metadata.deletionTimestamp)).map(p, p.metadata.name)
- name: lastingPVCNames
  expression: live.pvcs.filter(c, !has(c.metadata.deletionTimestamp)).map(c, c.metadata.name)

# A restart is the deletion of a pod whose PVC stays.
- name: isRestart
  expression: |
    oldSelf.kind == 'Pod'
    && !live.pvcs.exists(c, c.metadata.name == 'data-' + oldSelf.metadata.name && has(c.metadata.deletionTimestamp))
- name: isReady
  expression: oldSelf.status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True')
# An agent keeps its pod unready while the healthy member connects to the other voters. A ready pod shows that there is a quorum to lose.
- name: isConnecting
  expression: |
    oldSelf.status.?containerStatuses.orValue([]).exists(c, c.name == 'guard' && !c.ready)
    && variables.thisVoter.exists(m, m.healthy)
    && variables.readyPods != []
# This also covers a lost quorum, because no pod is ready then.
- name: isDown
  expression: '!variables.isReady && !variables.isConnecting'

# A pod on a dead node stays ready if no controller corrects that. status.disks shows which agents the manager reaches while it
# gets no member list. A manager that reaches nobody proves nothing, so another voter has to confirm that the quorum is lost:
# its agent answers, its etcd runs, and yet its pod is not ready.
- name: silentPodNames
  expression: live.etcd.status.?disks.orValue([]).filter(d, d.state == 'Unknown').map(d, d.name)
- name: runningPodNames
  expression: |
    live.pods.filter(p,
      !has(p.metadata.deletionTimestamp)
      && p.status.?containerStatuses.orValue([]).exists(c, c.name == 'etcd' && c.?state.?running.hasValue())
    ).map(p, p.metadata.name)
- name: hasWitness
  expression: |
    live.etcd.status.?disks.orValue([]).exists(d,
      d.state == 'Log' && d.name in variables.runningPodNames && variables.ownVoters.exists(m, m.name == d.name))
# A pod that became ready during the outage is alive, whatever an outdated status says.
- name: wasReadyBeforeOutage
  expression: |
    oldSelf.status.?conditions.orValue([]).exists(c,
      c.type == 'Ready' && has(c.lastTransitionTime)
      && variables.thisVoter.filter(m, has(m.unhealthySince) && timestamp(c.lastTransitionTime) < timestamp(m.unhealthySince)) != [])
- name: isDead
  expression: |
    !variables.voters.exists(m, m.healthy)
    && oldSelf.metadata.name in variables.silentPodNames
    && variables.readyPods.all(p, p.metadata.name in variables.silentPodNames)
    && variables.hasWitness
    && variables.wasReadyBeforeOutage

# The status can lag behind the pods, so it only ever makes another voter unavailable. If it reports nobody as
# healthy, the manager may be unable to reach etcd, and a restart is judged by the pods alone.
- name: ignoresHealth
  expression: variables.isRestart && !variables.voters.exists(m, m.healthy)
- name: removedIDs
  expression: live.etcd.status.?removedMembers.orValue([]).map(r, r.id)
# The other voters that the quorum can count on.
- name: availableOwn
  expression: |
    variables.ownVoters.filter(m,
      !(m in variables.thisVoter)
      && (m.healthy || variables.ignoresHealth)
      && !(m.id in variables.removedIDs)
      && m.name in variables.servingPodNames
      && 'data-' + m.name in variables.lastingPVCNames
      && !reservations.exists(r, r.member == m.name)
    ).size()
- name: available
  expression: variables.availableOwn + variables.foreignVoters.filter(m, m.healthy && !(m.id in variables.removedIDs)).size()

- name: keepsQuorum
  expression: variables.available > variables.voters.size() / 2
# The other side of a shared cluster counts on that majority, as guard.OwnVotersNeeded does for the PDB.
- name: keepsOwnMajority
  expression: variables.availableOwn > variables.ownVoters.size() / 2
# An Etcd of one or two members can never spare a voter, so there it is enough that all others are available.
- name: canRestart
  expression: |
    live.etcd.spec.replicas <= 2
    ? variables.available == variables.voters.size() - variables.thisVoter.size()
    : variables.keepsQuorum && variables.keepsOwnMajority

- name: reservationsOfOthers
  expression: reservations.filter(r, !variables.thisVoter.exists(m, m.name == r.member)).map(r, ' ' + r.description).join('')
expression: |
  variables.hasNothingToLose
  || variables.isNoVoter
  || (variables.isRestart ? variables.isDown || variables.isDead || variables.canRestart : variables.keepsQuorum)
message: >-
  Deleting this pod or PVC is refused: the Etcd would lose quorum or data. Wait until the Etcd is Ready, and delete one member at a time. (member-needed)
messageExpression: |
  (oldSelf.kind != 'Pod'
    ? 'Deleting PVC %s is refused: Etcd %s could lose data, because its other voters do not form a quorum without this member. You can replace one PVC at a time in a Ready Etcd with three or more members. To delete all data, delete the Etcd first.'
    : !variables.isRestart
    ? 'Deleting pod %s is refused: its Terminating PVC would be deleted with it, and Etcd %s still needs that data. See the status of the Etcd for the next step.'
    : 'Deleting pod %s is refused: Etcd %s would lose its quorum, because other voters are unhealthy or being deleted. Wait until the Etcd is Ready, and delete one pod at a time. To stop all members, set spec.replicas of the Etcd to 0.'
  ).format([oldSelf.metadata.name, live.etcd.metadata.name]) + variables.reservationsOfOthers + ' (member-needed)'
reason: FieldValueForbidden
fieldPath: .metadata.name
layers: [webhook]
binds: all-but-controller
