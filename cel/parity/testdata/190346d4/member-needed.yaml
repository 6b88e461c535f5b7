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
# [value].map(name, ...)[0] gives a value a name.
#
# A restart is the deletion of a pod whose PVC stays. It is allowed for a pod that is not ready, which
# also covers a lost quorum. The exception is a pod that its agent keeps unready although the status has
# its member as healthy, as while the member connects to the other voters. A ready pod shows
# that there is a quorum to lose.
#
# An Etcd of one or two members can never spare a voter, so
# there it is enough that the other voter is available.
#
# A voter is available if its pod is ready, and neither its pod nor its PVC is being deleted. The
# status can lag behind the pods, so it only ever makes another voter unavailable. If it reports nobody as
# healthy, the manager may be unable to reach etcd, and restarts are judged by the pods alone.
#
# The foreign voters of a shared cluster have no pod here, and may have the names of this Etcd's pods.
# A restart also has to leave a majority of the own voters, as guard.OwnVotersNeeded does for the PDB.
expression: |
  has(oldSelf.metadata.deletionTimestamp)
  || oldSelf.kind == 'PersistentVolumeClaim' && oldSelf.status.phase != 'Bound'
  || !live.etcd.?status.?clusterID.hasValue()
  || has(live.etcd.metadata.deletionTimestamp)
  || [live.etcd.status.?members.orValue([]).filter(m, m.role == 'voter')].map(voters,
    [voters.filter(m, !m.name.matches('^' + live.etcd.metadata.name + '-[0-9]$')
      || live.etcd.status.?foreignMembers.orValue([]).exists(f, f.id == m.id)).map(m, m.id)].map(foreign,
    [voters.filter(m, m.id in foreign || !(oldSelf.metadata.name in [string(m.name), 'data-' + m.name]))].map(others,
    [oldSelf.kind == 'Pod' && !live.pvcs.exists(c, c.metadata.name == 'data-' + oldSelf.metadata.name && has(c.metadata.deletionTimestamp))].map(isRestart,
      voters != [] && others.size() == voters.size()
      || isRestart && !oldSelf.status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True')
        && !(oldSelf.status.?containerStatuses.orValue([]).exists(c, c.name == 'guard' && !c.ready)
          && voters.exists(m, m.healthy && !others.exists(o, o.id == m.id))
          && live.pods.exists(p, p.status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True')))
      || [others.filter(m,
          !live.etcd.status.?removedMembers.orValue([]).exists(r, r.id == m.id)
          && (m.id in foreign ? m.healthy
            : (m.healthy || isRestart && !voters.exists(v, v.healthy))
              && live.pvcs.exists(c, c.metadata.name == 'data-' + m.name && !has(c.metadata.deletionTimestamp))
              && live.pods.exists(p, p.metadata.name == m.name && !has(p.metadata.deletionTimestamp)
                && p.status.?conditions.orValue([]).exists(c, c.type == 'Ready' && c.status == 'True')))
        )].map(available,
          isRestart && live.etcd.spec.replicas <= 2 ? available.size() == others.size()
          : available.size() > voters.size() / 2
            && (!isRestart || available.filter(m, !(m.id in foreign)).size() > (voters.size() - foreign.size()) / 2)
        )[0]
    )[0])[0])[0])[0]
message: >-
  Deleting this pod or PVC is refused: the Etcd would lose quorum or data. Wait until the Etcd is Ready, and delete one member at a time. (member-needed)
messageExpression: |
  (oldSelf.kind != 'Pod'
    ? 'Deleting PVC %s is refused: Etcd %s could lose data, because its other voters do not form a quorum without this member. You can replace one PVC at a time in a Ready Etcd with three or more members. To delete all data, delete the Etcd first.'
    : live.pvcs.exists(c, c.metadata.name == 'data-' + oldSelf.metadata.name && has(c.metadata.deletionTimestamp))
    ? 'Deleting pod %s is refused: its Terminating PVC would be deleted with it, and Etcd %s still needs that data. See the status of the Etcd for the next step.'
    : 'Deleting pod %s is refused: Etcd %s would lose its quorum, because other voters are unhealthy or being deleted. Wait until the Etcd is Ready, and delete one pod at a time. To stop all members, set spec.replicas of the Etcd to 0.'
  ).format([oldSelf.metadata.name, live.etcd.metadata.name]) + ' (member-needed)'
reason: FieldValueForbidden
fieldPath: .metadata.name
layers: [webhook]
binds: all-but-controller
