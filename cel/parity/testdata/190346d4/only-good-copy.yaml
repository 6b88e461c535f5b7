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
# [value].map(name, ...)[0] gives a value a name.
#
# A member that falls behind during a restart receives the leader's database. A pod that is down is
# falling behind already, so it can be deleted unless its PVC would go with it. A pod is not down if its agent
# keeps it unready although the status has its member as healthy, as while the member connects to the other voters.
#
# Once the annotation has chosen a group, the members of the other groups are free. The controller's
# counterpart of this rule is MayHaveOnlyGoodCopy.
expression: |
  !live.etcd.?status.?repair.?dataDisputed.orValue(false)
  || has(live.etcd.metadata.deletionTimestamp)
  || has(oldSelf.metadata.deletionTimestamp)
  || (oldSelf.kind == 'Pod'
    ? !oldSelf.status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True')
      && !(oldSelf.status.?containerStatuses.orValue([]).exists(c, c.name == 'guard' && !c.ready)
        && live.etcd.status.?members.orValue([]).exists(m, m.name == oldSelf.metadata.name && m.healthy
          && !live.etcd.status.?foreignMembers.orValue([]).exists(f, f.id == m.id)))
      && !live.pvcs.exists(c, c.metadata.name == 'data-' + oldSelf.metadata.name && has(c.metadata.deletionTimestamp))
    : oldSelf.status.phase != 'Bound')
  || [live.etcd.status.repair].map(repair,
    live.etcd.status.?members.orValue([]).all(m,
      !(oldSelf.metadata.name in [string(m.name), 'data-' + m.name])
      || m.role != 'voter'
      || live.etcd.status.?foreignMembers.orValue([]).exists(f, f.id == m.id)
      || m.id in repair.?corruptMembers.orValue([])
      || repair.?dataGroups.orValue([]).exists(g, !(m.id in g.members) && g.members.exists(id,
        live.etcd.metadata.?annotations[?'quorate.dev/trust-member'] == optional.of(id + '@' + string(int(timestamp(repair.disputedSince))))))
    ))[0]
message: >-
  Deleting this pod or PVC is refused: the members have different data, and this one may have the only good copy. Choose the data to keep with a command from the status of the Etcd. (only-good-copy)
messageExpression: |
  [live.etcd.status.repair].map(repair,
  ['@' + string(int(timestamp(repair.disputedSince)))].map(since,
    'Deleting %s %s is refused: the members of Etcd %s have different data, and this one may have the only good copy.'.format([
      oldSelf.kind == 'Pod' ? 'pod' : 'PVC', oldSelf.metadata.name, live.etcd.metadata.name])
    + (repair.dataGroups.exists(g, g.members.exists(id, live.etcd.metadata.?annotations[?'quorate.dev/trust-member'].orValue('') == id + since))
      ? ' Its data was chosen. Wait until the other members have been replaced.'
      : repair.dataGroups.map(g, ' To keep the data of %s, run "kubectl annotate --overwrite -n %s etcd/%s quorate.dev/trust-member=%s".'.format([
          live.etcd.status.members.filter(m, m.id in g.members).map(m, m.name).join(' and '), request.namespace, live.etcd.metadata.name, g.members[0] + since])).join(''))
  )[0])[0] + ' (only-good-copy)'
reason: FieldValueForbidden
fieldPath: .metadata.name
layers: [webhook]
binds: all-but-controller
