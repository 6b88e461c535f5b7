id: machine-status-is-ours
doc: Only the controller can write the TalosMachine status fields that admission and the quorum checks rely on.
resource: talosmachines
subresources: [status]
operations: [UPDATE]
expression: |
  self.?status.?conditions.orValue([]).filter(c, c.type in ['Ready', 'Removal', 'WrongVoters'])
    == oldSelf.?status.?conditions.orValue([]).filter(c, c.type in ['Ready', 'Removal', 'WrongVoters'])
  && self.?status.?etcdMember == oldSelf.?status.?etcdMember
  && self.?status.?etcdAddress == oldSelf.?status.?etcdAddress
  && self.?status.?address == oldSelf.?status.?address
  && self.?status.?clusterEndpoint == oldSelf.?status.?clusterEndpoint
  && self.?status.?nodeName == oldSelf.?status.?nodeName
  && self.?status.?observedReconcileRequest == oldSelf.?status.?observedReconcileRequest
message: >-
  Writing condition Ready, Removal or WrongVoters, or etcdMember, etcdAddress, address, clusterEndpoint, nodeName or observedReconcileRequest is refused: only the controller can write these status fields. Change the spec or the machine itself instead, and the controller will update the status. (machine-status-is-ours)
messageExpression: |
  'Writing condition Ready, Removal or WrongVoters, or etcdMember, etcdAddress, address, clusterEndpoint, nodeName or observedReconcileRequest of %s as %s is refused: only the controller can write these status fields. Change the spec or the machine itself instead, and the controller will update the status. (machine-status-is-ours)'.format([
    request.name, request.userInfo.username])
reason: FieldValueForbidden
fieldPath: .status
layers: [webhook, vap]
binds: all-but-controller
