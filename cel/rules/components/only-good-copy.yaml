id: only-good-copy
doc: While the members have different data, the serving pod and the PVC of a member that may have the only good copy cannot be deleted.
resources: [v1/pods, v1/persistentvolumeclaims]
operations: [DELETE]
live:
  etcd:
    resource: etcds
    name: oldSelf.metadata.labels['app.kubernetes.io/instance']
  pvcs:
    resource: v1/persistentvolumeclaims
    selector: >-
      'app.kubernetes.io/name=etcd,app.kubernetes.io/managed-by=quorate,app.kubernetes.io/instance=' + oldSelf.metadata.labels['app.kubernetes.io/instance']
# The controller's counterpart of this rule is MayHaveOnlyGoodCopy.
variables:
- name: isDisputed
  expression: live.etcd.?status.?repair.?dataDisputed.orValue(false) && !has(live.etcd.metadata.deletionTimestamp)
# The member whose pod or PVC is being deleted, as a list of one or none. A foreign member may have the same name.
- name: thisMember
  expression: |
    live.etcd.status.?members.orValue([]).filter(m,
      oldSelf.metadata.name in [string(m.name), 'data-' + m.name]
      && !live.etcd.status.?foreignMembers.orValue([]).exists(f, f.id == m.id))

- name: isReady
  expression: oldSelf.status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True')
# An agent keeps its pod unready while the healthy member connects to the other voters.
- name: isConnecting
  expression: |
    oldSelf.status.?containerStatuses.orValue([]).exists(c, c.name == 'guard' && !c.ready)
    && variables.thisMember.filter(m, m.healthy) != []
- name: takesPVCAlong
  expression: live.pvcs.exists(c, c.metadata.name == 'data-' + oldSelf.metadata.name && has(c.metadata.deletionTimestamp))
# A member that falls behind during a restart receives the leader's database. A pod that is down is falling behind already.
- name: risksData
  expression: |
    !has(oldSelf.metadata.deletionTimestamp)
    && (oldSelf.kind == 'Pod'
      ? variables.isReady || variables.isConnecting || variables.takesPVCAlong
      : oldSelf.status.phase == 'Bound')

# The annotation chooses the data as ID@TIME, so that it counts for one dispute only.
- name: choiceSuffix
  expression: "'@' + string(int(timestamp(live.etcd.status.repair.disputedSince)))"
- name: chosenGroups
  expression: |
    live.etcd.status.repair.?dataGroups.orValue([]).filter(g, g.members.exists(id,
      live.etcd.metadata.?annotations[?'quorate.dev/trust-member'] == optional.of(id + variables.choiceSuffix)))
# Once the annotation has chosen a group, the members of the other groups are free.
- name: mayHaveOnlyGoodCopy
  expression: |
    variables.thisMember.exists(m,
      m.role == 'voter'
      && !(m.id in live.etcd.status.repair.?corruptMembers.orValue([]))
      && variables.chosenGroups.all(g, m.id in g.members))

- name: commandsToChoose
  expression: |
    live.etcd.status.repair.dataGroups.map(g,
      ' To keep the data of %s, run "kubectl annotate --overwrite -n %s etcd/%s quorate.dev/trust-member=%s".'.format([
        live.etcd.status.members.filter(m, m.id in g.members).map(m, m.name).join(' and '),
        request.namespace, live.etcd.metadata.name, g.members[0] + variables.choiceSuffix])).join('')
expression: |
  !variables.isDisputed || !variables.risksData || !variables.mayHaveOnlyGoodCopy
message: >-
  Deleting this pod or PVC is refused: the members have different data, and this one may have the only good copy. Choose the data to keep with a command from the status of the Etcd. (only-good-copy)
messageExpression: |
  'Deleting %s %s is refused: the members of Etcd %s have different data, and this one may have the only good copy.'.format([
    oldSelf.kind == 'Pod' ? 'pod' : 'PVC', oldSelf.metadata.name, live.etcd.metadata.name])
  + (variables.chosenGroups != [] ? ' Its data was chosen. Wait until the other members have been replaced.' : variables.commandsToChoose)
  + ' (only-good-copy)'
reason: FieldValueForbidden
fieldPath: .metadata.name
layers: [webhook]
binds: all-but-controller
