id: memory-limit-is-tight
doc: Warns when etcd's memory limit is below 128Mi.
resource: etcds
path: spec.pod.resources.limits
action: warn
expression: |
  [?self.?memory].all(limit, limit in [?oldSelf.?memory] || !quantity(string(limit)).isLessThan(quantity('128Mi')))
message: >-
  spec.pod.resources.limits.memory: with less than 128Mi, etcd is likely to be killed under load, on all members at once. Raise the limit or remove it. (memory-limit-is-tight)
reason: FieldValueInvalid
fieldPath: .memory
layers: [webhook]
binds: everyone
