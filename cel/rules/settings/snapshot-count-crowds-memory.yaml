id: snapshot-count-crowds-memory
doc: Warns when the option snapshot-count lets writes of 1 KiB fill more than half of the memory limit.
resource: etcds
path: spec
action: warn
expression: |
  [?self.?etcd.?options[?'snapshot-count']].all(count, [?self.?pod.?resources.?limits.?memory].all(limit,
    count in [?oldSelf.?etcd.?options[?'snapshot-count']] && limit in [?oldSelf.?pod.?resources.?limits.?memory]
    || !string(dyn(count)).matches('^[0-9]{1,9}$') || !quantity(string(dyn(limit))).isLessThan(quantity(string(int(dyn(count)) * 2) + 'Ki'))))
message: >-
  etcd keeps snapshot-count writes in memory, and at 1 KiB each they would take more than half of spec.pod.resources.limits.memory. Lower the count, or raise the limit. (snapshot-count-crowds-memory)
reason: FieldValueInvalid
fieldPath: .etcd.options
layers: [webhook]
binds: everyone
