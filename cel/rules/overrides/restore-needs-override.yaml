id: restore-needs-override
doc: Creating a TalosOperation of kind etcd-restore requires the RBAC verb override on the TalosCluster.
resource: talosoperations
operations: [CREATE]
# The controller is exempt: after the rewind it creates the operation anew.
expression: |
  self.spec.kind != 'etcd-restore'
  || authorizer.group('quorate.dev').resource('talosclusters').namespace(request.namespace).name(self.spec.clusterRef.name).check('override').allowed()
message: >-
  Restoring is refused without the verb override on the TalosCluster. Ask an administrator to grant it, for instance with the ClusterRole quorate-override. (restore-needs-override)
messageExpression: |
  'Restoring cluster %s is refused: %s does not have the verb override on talosclusters.quorate.dev %s. Ask an administrator to grant it, for instance with the ClusterRole quorate-override. (restore-needs-override)'.format([
    self.spec.clusterRef.name, request.userInfo.username, self.spec.clusterRef.name])
reason: FieldValueForbidden
fieldPath: .spec.clusterRef
layers: [webhook, vap]
binds: all-but-controller
