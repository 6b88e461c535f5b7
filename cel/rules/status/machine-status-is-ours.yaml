id: machine-status-is-ours
doc: Only the controller can write the TalosMachine status fields that admission and the quorum checks rely on.
resource: talosmachines
subresources: [status]
operations: [UPDATE]
variables:
- name: keepsConditions
  expression: |
    self.?status.?conditions.orValue([]).filter(c, c.type in ['Ready', 'Removal', 'WrongVoters'])
    == oldSelf.?status.?conditions.orValue([]).filter(c, c.type in ['Ready', 'Removal', 'WrongVoters'])
- name: keepsIdentity
  expression: |
    self.?status.?etcdMember == oldSelf.?status.?etcdMember
    && self.?status.?nodeName == oldSelf.?status.?nodeName
- name: keepsAddresses
  expression: |
    self.?status.?etcdAddress == oldSelf.?status.?etcdAddress
    && self.?status.?address == oldSelf.?status.?address
    && self.?status.?clusterEndpoint == oldSelf.?status.?clusterEndpoint
# People paste the commands in problems. A client that does not know the field drops it, which does no harm.
- name: keepsOrDropsProblems
  expression: '!self.?status.?problems.hasValue() || self.?status.?problems == oldSelf.?status.?problems'
expression: |
  variables.keepsConditions && variables.keepsIdentity && variables.keepsAddresses && variables.keepsOrDropsProblems
  && self.?status.?observedReconcileRequest == oldSelf.?status.?observedReconcileRequest
message: >-
  Writing condition Ready, Removal or WrongVoters, or etcdMember, etcdAddress, address, clusterEndpoint, nodeName, observedReconcileRequest or problems is refused: only the controller can write these status fields. Change the spec or the machine itself instead, and the controller will update the status. (machine-status-is-ours)
messageExpression: |
  'Writing condition Ready, Removal or WrongVoters, or etcdMember, etcdAddress, address, clusterEndpoint, nodeName, observedReconcileRequest or problems of %s as %s is refused: only the controller can write these status fields. Change the spec or the machine itself instead, and the controller will update the status. (machine-status-is-ours)'.format([
    request.name, request.userInfo.username])
reason: FieldValueForbidden
fieldPath: .status
layers: [webhook, vap]
binds: all-but-controller
