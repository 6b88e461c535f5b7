id: release-needs-override
doc: Releasing a held or paused TalosOperation requires the RBAC verb override on the TalosCluster.
resource: talosoperations
operations: [UPDATE]
# An operation is released where its release names what holds it, so a change of either releases it. An annotation
# that is there before the operation is held or paused works as soon as it is, so the phase does not matter.
variables:
- name: keepsHold
  expression: self.metadata.?annotations[?'quorate.dev/held-by-restore'] == oldSelf.metadata.?annotations[?'quorate.dev/held-by-restore']
- name: keepsOrDropsRelease
  expression: self.metadata.?annotations[?'quorate.dev/release'] in [optional.none(), oldSelf.metadata.?annotations[?'quorate.dev/release']]
expression: |
  variables.keepsHold && variables.keepsOrDropsRelease
  || authorizer.group('quorate.dev').resource('talosclusters').namespace(request.namespace).name(oldSelf.spec.clusterRef.name).check('override').allowed()
message: >-
  Releasing an operation is refused without the verb override on the TalosCluster: it would restore the cluster. Ask an administrator to grant it, for instance with the ClusterRole quorate-override. (release-needs-override)
messageExpression: |
  'Releasing operation %s is refused: it would restore cluster %s, and %s does not have the verb override on talosclusters.quorate.dev %s. Ask an administrator to grant it, for instance with the ClusterRole quorate-override. (release-needs-override)'.format([
    oldSelf.metadata.name, oldSelf.spec.clusterRef.name, request.userInfo.username, oldSelf.spec.clusterRef.name])
reason: FieldValueForbidden
fieldPath: .metadata.annotations
layers: [webhook, vap]
binds: all-but-controller
