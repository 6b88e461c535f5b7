id: memory-limit-kept
doc: Resizing a member's pod in place cannot lower or add a memory limit.
resource: v1/pods
subresources: [resize]
protects: [etcds, externaletcds]
operations: [UPDATE]
variables:
- name: containers
  expression: self.spec.containers + self.spec.?initContainers.orValue([])
- name: oldContainers
  expression: oldSelf.spec.containers + oldSelf.spec.?initContainers.orValue([])
- name: keepsContainerLimits
  expression: |
    variables.containers.all(after, [?after.?resources.?limits.?memory].all(limit,
      variables.oldContainers.exists(before,
        before.name == after.name
        && [?before.?resources.?limits.?memory].exists(earlier, !quantity(limit).isLessThan(quantity(earlier))))))
- name: keepsPodLimit
  expression: |
    [?self.spec.?resources.?limits.?memory].all(limit,
      [?oldSelf.spec.?resources.?limits.?memory].exists(earlier, !quantity(limit).isLessThan(quantity(earlier))))
expression: |
  variables.keepsContainerLimits && variables.keepsPodLimit
message: >-
  Lowering or adding a memory limit of an etcd member's pod is refused: the member could be killed without a quorum check. Set spec.pod.resources of the Etcd, or update the StatefulSet of an ExternalEtcd. (memory-limit-kept)
reason: FieldValueForbidden
fieldPath: .spec
layers: [webhook, vap]
binds: all-but-controller
