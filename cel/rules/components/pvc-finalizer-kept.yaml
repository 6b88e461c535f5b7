id: pvc-finalizer-kept
doc: The kubernetes.io/pvc-protection finalizer cannot be removed from a member's PVC.
resource: v1/persistentvolumeclaims
protects: [etcds, externaletcds]
operations: [UPDATE]
expression: |
  !('kubernetes.io/pvc-protection' in oldSelf.metadata.?finalizers.orValue([]))
  || 'kubernetes.io/pvc-protection' in self.metadata.?finalizers.orValue([])
message: >-
  Removing the finalizer kubernetes.io/pvc-protection is refused: the volume could be deleted while its etcd member still needs the data. Kubernetes removes the finalizer once the pod is gone. (pvc-finalizer-kept)
reason: FieldValueForbidden
fieldPath: .metadata.finalizers
layers: [webhook, vap]
binds: all-but-controller
