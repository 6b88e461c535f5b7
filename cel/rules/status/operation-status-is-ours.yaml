id: operation-status-is-ours
doc: Only the controller can write the TalosOperation status fields that admission and the restore rely on.
resource: talosoperations
subresources: [status]
operations: [UPDATE]
# People paste the commands in problems. A client that does not know the field drops it, which does no harm.
expression: |
  self.?status.?phase == oldSelf.?status.?phase
  && self.?status.?etcdRestore == oldSelf.?status.?etcdRestore
  && self.?status.?conditions.orValue([]).filter(c, c.type.startsWith('StaleWipeSent-'))
    == oldSelf.?status.?conditions.orValue([]).filter(c, c.type.startsWith('StaleWipeSent-'))
  && (!self.?status.?problems.hasValue() || self.?status.?problems == oldSelf.?status.?problems)
message: >-
  Writing phase, etcdRestore, problems or a StaleWipeSent condition is refused: only the controller can write these status fields. Wait for the operation to finish, or delete it if it must not run. (operation-status-is-ours)
messageExpression: |
  'Writing phase, etcdRestore, problems or a StaleWipeSent condition of %s as %s is refused: only the controller can write these status fields. Wait for the operation to finish, or delete it if it must not run. (operation-status-is-ours)'.format([
    request.name, request.userInfo.username])
reason: FieldValueForbidden
fieldPath: .status
layers: [webhook, vap]
binds: all-but-controller
