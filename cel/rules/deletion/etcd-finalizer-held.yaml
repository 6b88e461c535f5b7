id: etcd-finalizer-held
doc: Only the controller can remove an Etcd's finalizer while a membership change is in progress.
resource: etcds
operations: [UPDATE]
expression: |
  !(oldSelf.metadata.?finalizers.orValue([]).exists(f, f == 'quorate.dev/etcd')
    && !self.metadata.?finalizers.orValue([]).exists(f, f == 'quorate.dev/etcd')
    && oldSelf.?status.?conditions.orValue([]).exists(c, c.type == 'ScaleOperationInProgress' && c.status == 'True'))
message: >-
  Removing the finalizer quorate.dev/etcd is refused while a membership change is in progress: a partly removed member would be left behind. Wait until condition ScaleOperationInProgress is False. The controller removes the finalizer when the Etcd is deleted. (etcd-finalizer-held)
reason: FieldValueForbidden
fieldPath: .metadata.finalizers
layers: [webhook, vap]
binds: all-but-controller
