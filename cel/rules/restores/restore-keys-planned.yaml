id: restore-keys-planned
doc: An EtcdOperation of kind restore-keys must name its cluster and, unless it is a dry run, the revision of its plan.
resource: etcdoperations
path: spec
expression: |
  !has(self.restoreKeys)
  || has(self.clusterID) && (has(self.restoreKeys.plannedRevision) || self.restoreKeys.?dryRun.orValue(false))
message: >-
  An operation without a plan is refused: if a GitOps or backup tool recreated it, it would bring back keys that were deleted later. Set spec.clusterID and spec.restoreKeys.plannedRevision, or use quorate restore keys. (restore-keys-planned)
reason: FieldValueRequired
fieldPath: .restoreKeys
layers: [crd, webhook, vap]
binds: everyone
