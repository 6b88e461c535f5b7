id: restore-confirm-names-cluster
doc: spec.etcdRestore.confirm must match the name of the cluster to restore.
resource: talosoperations
path: spec
expression: |
  !has(self.etcdRestore) || self.etcdRestore.confirm == self.clusterRef.name
message: >-
  An unconfirmed restore is refused: all writes after the snapshot would be lost, so confirm must match spec.clusterRef.name. Set confirm to the name of the cluster. (restore-confirm-names-cluster)
messageExpression: |
  'Restoring with confirm %s is refused: the cluster to be restored is %s, and all writes after the snapshot would be lost. Set confirm to %s if that is the right cluster. (restore-confirm-names-cluster)'.format([
    self.etcdRestore.confirm, self.clusterRef.name, self.clusterRef.name])
reason: FieldValueInvalid
fieldPath: .etcdRestore.confirm
layers: [crd, webhook, vap]
binds: everyone
