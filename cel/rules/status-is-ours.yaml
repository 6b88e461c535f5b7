id: status-is-ours
doc: Only the controller can write the Etcd status fields that admission and the quorum checks rely on.
resource: etcds
subresources: [status]
operations: [UPDATE]
expression: |
  self.?status.?conditions.orValue([]).filter(c, c.type in ['ScaleOperationInProgress', 'BootstrappedWithExistingCluster', 'Stalled'])
    == oldSelf.?status.?conditions.orValue([]).filter(c, c.type in ['ScaleOperationInProgress', 'BootstrappedWithExistingCluster', 'Stalled'])
  && self.?status.?scaleOperation == oldSelf.?status.?scaleOperation
  && self.?status.?members == oldSelf.?status.?members
  && self.?status.?foreignMembers == oldSelf.?status.?foreignMembers
  && self.?status.?removedMembers == oldSelf.?status.?removedMembers
  && self.?status.?clusterID == oldSelf.?status.?clusterID
  && self.?status.?version == oldSelf.?status.?version
  && self.?status.?clusterVersion == oldSelf.?status.?clusterVersion
  && self.?status.?bootstrapWithExistingClusterMembers == oldSelf.?status.?bootstrapWithExistingClusterMembers
  && self.?status.?hibernatedReplicas == oldSelf.?status.?hibernatedReplicas
message: >-
  Writing condition ScaleOperationInProgress, BootstrappedWithExistingCluster or Stalled, or scaleOperation, members, foreignMembers, removedMembers, clusterID, version, clusterVersion, bootstrapWithExistingClusterMembers or hibernatedReplicas is refused: only the controller can write these status fields. Change the spec instead, and the controller will update the status. (status-is-ours)
messageExpression: |
  'Writing condition ScaleOperationInProgress, BootstrappedWithExistingCluster or Stalled, or scaleOperation, members, foreignMembers, removedMembers, clusterID, version, clusterVersion, bootstrapWithExistingClusterMembers or hibernatedReplicas as %s is refused: only the controller can write these status fields. Change the spec instead, and the controller will update the status. (status-is-ours)'.format([
    request.userInfo.username])
reason: FieldValueForbidden
fieldPath: .status
layers: [webhook, vap]
binds: all-but-controller
