id: budget-not-weakened
doc: An Etcd's PodDisruptionBudget cannot be changed to allow more evictions.
resource: policy/v1/poddisruptionbudgets
operations: [UPDATE]
expression: |
  self.spec.?selector == oldSelf.spec.?selector
  && self.spec.?unhealthyPodEvictionPolicy == oldSelf.spec.?unhealthyPodEvictionPolicy
  && [?oldSelf.spec.?minAvailable].all(before, [?self.spec.?minAvailable].exists(after,
    type(before) != int || type(after) == int && after >= before))
message: >-
  Weakening an Etcd's PodDisruptionBudget is refused: evictions could cause a loss of quorum. To allow more evictions, repair the unhealthy members or increase spec.replicas of the Etcd. (budget-not-weakened)
reason: FieldValueForbidden
fieldPath: .spec
layers: [webhook, vap]
binds: all-but-controller
