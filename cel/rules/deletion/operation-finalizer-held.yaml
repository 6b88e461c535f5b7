id: operation-finalizer-held
doc: Only the controller can remove a TalosOperation's finalizer while the restore is in step Wiping or Recovering.
resource: talosoperations
operations: [UPDATE]
expression: |
  !(oldSelf.metadata.?finalizers.orValue([]).exists(f, f == 'quorate.dev/etcd-restore')
    && !self.metadata.?finalizers.orValue([]).exists(f, f == 'quorate.dev/etcd-restore')
    && oldSelf.?status.?etcdRestore.?step.optMap(s, s in ['Wiping', 'Recovering']).orValue(false))
message: >-
  Removing the finalizer quorate.dev/etcd-restore is refused while the restore is in step Wiping or Recovering: the cluster has no working etcd until the restore finishes. Wait for it to finish, or complete it with quorate restore talos-offline. (operation-finalizer-held)
reason: FieldValueForbidden
fieldPath: .metadata.finalizers
layers: [webhook, vap]
binds: all-but-controller
