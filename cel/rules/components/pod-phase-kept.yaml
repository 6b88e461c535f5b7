id: pod-phase-kept
doc: Only Kubernetes can report that a member's pod has ended.
resource: v1/pods
subresources: [status]
protects: [etcds, externaletcds]
operations: [UPDATE]
# A kubelet corrects the rest of a status, but the StatefulSet controller deletes such a pod first, and no rule applies to it.
expression: |
  !(self.status.phase in ['Failed', 'Succeeded'])
  || self.status.phase == oldSelf.status.phase
  || has(oldSelf.metadata.deletionTimestamp)
message: >-
  Setting the phase of an etcd member's pod to Failed or Succeeded is refused: Kubernetes would delete the pod without a quorum check.
  Delete or evict the pod instead. (pod-phase-kept)
reason: FieldValueForbidden
fieldPath: .status.phase
layers: [webhook, vap]
binds: all-but-controller
