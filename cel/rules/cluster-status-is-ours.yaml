id: cluster-status-is-ours
doc: The parts of a TalosCluster's status that the gate and the guard rely on are written by the controller alone.
resource: talosclusters
subresources: [status]
operations: [UPDATE]
expression: |
  self.?status.?members == oldSelf.?status.?members
  && self.?status.?lock == oldSelf.?status.?lock
  && self.?status.?clusterID == oldSelf.?status.?clusterID
  && self.?status.?talosClusterID == oldSelf.?status.?talosClusterID
  && self.?status.?removedMembers == oldSelf.?status.?removedMembers
  && self.?status.?restoreEpoch == oldSelf.?status.?restoreEpoch
  && self.?status.?restoreMarker == oldSelf.?status.?restoreMarker
message: >-
  Writing members, lock, clusterID, talosClusterID, removedMembers, restoreEpoch or restoreMarker is refused: the controller alone records them. Heal or change the cluster instead, and the controller follows. (cluster-status-is-ours)
messageExpression: |
  'Writing members, lock, clusterID, talosClusterID, removedMembers, restoreEpoch or restoreMarker of %s as %s is refused: the controller alone records them. Heal or change the cluster instead, and the controller follows. (cluster-status-is-ours)'.format([
    request.name, request.userInfo.username])
reason: FieldValueForbidden
fieldPath: .status
layers: [webhook, vap]
binds: all-but-controller
