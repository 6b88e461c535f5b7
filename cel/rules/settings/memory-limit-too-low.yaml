id: memory-limit-too-low
doc: The memory limits of etcd and its agent must be at least 16Mi.
resource: etcds
path: spec.pod
# A value that does not change is not judged, so that stored objects stay editable.
expression: |
  ['resources', 'agentResources'].all(field, [?self[?field].?limits.?memory].all(limit,
    limit in [?oldSelf[?field].?limits.?memory] || !quantity(string(limit)).isLessThan(quantity('16Mi'))))
message: >-
  A memory limit below 16Mi is refused: the container could not start. Check the unit in resources and agentResources: 512Mi is 512 mebibytes, but 512m is half a byte. (memory-limit-too-low)
reason: FieldValueInvalid
fieldPath: .resources
layers: [webhook, vap]
binds: everyone
