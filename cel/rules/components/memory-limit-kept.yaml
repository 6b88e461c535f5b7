id: memory-limit-kept
doc: Resizing a member's pod in place cannot lower or add a memory limit.
resource: v1/pods
subresources: [resize]
operations: [UPDATE]
expression: |
  (self.spec.containers + self.spec.?initContainers.orValue([])).all(after,
    [?after.?resources.?limits.?memory].all(limit,
      (oldSelf.spec.containers + oldSelf.spec.?initContainers.orValue([])).exists(before,
        before.name == after.name
        && [?before.?resources.?limits.?memory].exists(earlier, !quantity(limit).isLessThan(quantity(earlier))))))
  && [?self.spec.?resources.?limits.?memory].all(limit,
    [?oldSelf.spec.?resources.?limits.?memory].exists(earlier, !quantity(limit).isLessThan(quantity(earlier))))
message: >-
  Lowering or adding a memory limit of an etcd member's pod is refused: the member could be killed without a quorum check. Set spec.pod.resources of the Etcd instead. (memory-limit-kept)
reason: FieldValueForbidden
fieldPath: .spec
layers: [webhook, vap]
binds: all-but-controller
