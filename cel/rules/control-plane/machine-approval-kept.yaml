id: machine-approval-kept
doc: The approval of a control plane node cannot be revoked.
resource: talosmachines
operations: [UPDATE]
# Only approved control planes are counted, so an approval taken back would let the next deletion take a voter.
# It binds also where no member is recorded: one that has joined is recorded a moment later.
expression: |
  !(oldSelf.spec.role == 'controlplane' && oldSelf.spec.approved && !self.spec.approved)
message: >-
  Revoking the approval of a control plane node is refused: its etcd member would keep voting, but Quorate would no longer count it. Keep spec.approved set to true. To remove the machine, approve a replacement if one is needed, then delete this TalosMachine. (machine-approval-kept)
messageExpression: |
  'Revoking the approval of control plane node %s is refused: its etcd member would keep voting, but Quorate would no longer count it. Keep spec.approved set to true (it defaults to false). To remove the machine, approve a replacement if one is needed, then delete this TalosMachine. (machine-approval-kept)'.format([
    oldSelf.metadata.name])
reason: FieldValueForbidden
fieldPath: .spec.approved
layers: [webhook, vap]
binds: all-but-controller
