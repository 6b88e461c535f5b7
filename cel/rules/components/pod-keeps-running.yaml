id: pod-keeps-running
doc: The images and activeDeadlineSeconds of a member's pod cannot be changed directly.
resource: v1/pods
protects: [etcds, externaletcds]
operations: [UPDATE]
expression: |
  self.spec.containers == oldSelf.spec.containers
  && self.spec.?initContainers == oldSelf.spec.?initContainers
  && self.spec.?activeDeadlineSeconds == oldSelf.spec.?activeDeadlineSeconds
message: >-
  Changing the images or activeDeadlineSeconds of an etcd member's pod is refused: the member would stop without a quorum check. Set spec.etcd.version or spec.etcd.image of the Etcd, or update the StatefulSet of an ExternalEtcd. (pod-keeps-running)
reason: FieldValueForbidden
fieldPath: .spec
layers: [webhook, vap]
binds: all-but-controller
