id: machine-finalizer-held
doc: Only the controller can remove a TalosMachine's finalizer while the removal of its etcd member is pending, in progress or failed.
resource: talosmachines
operations: [UPDATE]
variables:
- name: removesFinalizer
  expression: |
    oldSelf.metadata.?finalizers.orValue([]).exists(f, f == 'quorate.dev/machine')
    && !self.metadata.?finalizers.orValue([]).exists(f, f == 'quorate.dev/machine')
# This covers the time before the controller has written the condition Removal.
- name: isDeletedWithMember
  expression: has(oldSelf.metadata.deletionTimestamp) && oldSelf.?status.?etcdMember.hasValue()
- name: isRemovalUnfinished
  expression: |
    oldSelf.?status.?conditions.orValue([]).exists(c, c.type == 'Removal' && (c.status == 'True' || c.reason == 'EtcdMemberRemovalFailed'))
expression: |
  !(variables.removesFinalizer && (variables.isDeletedWithMember || variables.isRemovalUnfinished))
message: >-
  Removing the finalizer quorate.dev/machine is refused while the removal of the machine is in progress or has failed: its etcd member would be orphaned. Watch condition Removal. The controller removes the finalizer after the member is removed. (machine-finalizer-held)
# The remedy names the identity because two layers refuse: deleting the webhook configuration leaves the policy.
messageExpression: |
  'Removing the finalizer quorate.dev/machine from %s is refused: its removal is %s, and its etcd member would be orphaned. Watch condition Removal. The controller removes the finalizer after the member is removed. If the removal can never finish, make sure that etcd does not list the member, then ask a user who can impersonate the controller to remove the finalizer with --as=system:serviceaccount:quorate-system:quorate-controller. Deleting the webhook configuration is not enough, because ValidatingAdmissionPolicy quorate-talosmachines-for-users also refuses the change. (machine-finalizer-held)'.format([
    oldSelf.metadata.name,
    oldSelf.?status.?conditions.orValue([]).exists(c, c.type == 'Removal')
    ? 'in state ' + oldSelf.status.conditions.filter(c, c.type == 'Removal')[0].reason : 'about to begin'])
reason: FieldValueForbidden
fieldPath: .metadata.finalizers
layers: [webhook, vap]
binds: all-but-controller
