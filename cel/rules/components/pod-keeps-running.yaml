id: pod-keeps-running
doc: A member's pod is not stopped by another image or a deadline.
resource: v1/pods
operations: [UPDATE]
expression: |
  self.spec.containers == oldSelf.spec.containers
  && self.spec.?initContainers == oldSelf.spec.?initContainers
  && self.spec.?activeDeadlineSeconds == oldSelf.spec.?activeDeadlineSeconds
message: >-
  Changing the images or activeDeadlineSeconds of an etcd member's pod is refused: the member would stop without a check of the quorum. Set spec.etcd.version or spec.etcd.image of the Etcd instead. (pod-keeps-running)
reason: FieldValueForbidden
fieldPath: .spec
layers: [webhook, vap]
binds: all-but-controller
