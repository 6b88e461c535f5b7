id: request-above-limit
doc: A CPU or memory request must not exceed its limit.
resource: etcds
path: spec.pod
# A value that does not change is not judged, so that stored objects stay editable.
expression: |
  ['resources', 'agentResources'].all(field, self[?field] == oldSelf[?field]
    || ['cpu', 'memory'].all(name, [?self[?field].?requests[?name]].all(wanted, [?self[?field].?limits[?name]].all(limit,
      !quantity(string(dyn(wanted))).isGreaterThan(quantity(string(dyn(limit))))))))
message: >-
  A resource request above its limit is refused: Kubernetes would not create the pods. Lower the request or raise the limit in resources or agentResources. (request-above-limit)
reason: FieldValueInvalid
fieldPath: .resources
layers: [webhook, vap]
binds: everyone
