id: cluster-status-is-ours
doc: Only the controller can write the TalosCluster status fields that admission and the quorum checks rely on.
resource: talosclusters
subresources: [status]
operations: [UPDATE]
variables:
- name: keepsMembership
  expression: |
    self.?status.?members == oldSelf.?status.?members
    && self.?status.?removedMembers == oldSelf.?status.?removedMembers
    && self.?status.?lock == oldSelf.?status.?lock
- name: keepsIdentity
  expression: |
    self.?status.?clusterID == oldSelf.?status.?clusterID
    && self.?status.?talosClusterID == oldSelf.?status.?talosClusterID
- name: keepsRestore
  expression: |
    self.?status.?restoreEpoch == oldSelf.?status.?restoreEpoch
    && self.?status.?restoreMarker == oldSelf.?status.?restoreMarker
# People paste the commands in problems. A client that does not know the field drops it, which does no harm.
- name: keepsOrDropsProblems
  expression: '!self.?status.?problems.hasValue() || self.?status.?problems == oldSelf.?status.?problems'
expression: |
  variables.keepsMembership && variables.keepsIdentity && variables.keepsRestore && variables.keepsOrDropsProblems
message: >-
  Writing members, lock, clusterID, talosClusterID, removedMembers, restoreEpoch, restoreMarker or problems is refused: only the controller can write these status fields. Repair or change the cluster instead, and the controller will update the status. (cluster-status-is-ours)
messageExpression: |
  'Writing members, lock, clusterID, talosClusterID, removedMembers, restoreEpoch, restoreMarker or problems of %s as %s is refused: only the controller can write these status fields. Repair or change the cluster instead, and the controller will update the status. (cluster-status-is-ours)'.format([
    request.name, request.userInfo.username])
reason: FieldValueForbidden
fieldPath: .status
layers: [webhook, vap]
binds: all-but-controller
