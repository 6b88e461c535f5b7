crd: queues.example.com
cases:
- {name: the default maximum is lower, new: {spec: {min: 11}}, expect: deny, message: "failed rule: self.min <= self.max"}
- {name: equal, new: {spec: {min: 10, class: fast}}, expect: allow}
- {name: the defaults, new: {spec: {}}, expect: allow}
- {name: a new legacy queue, new: {spec: {class: legacy}}, expect: deny, message: The class legacy is closed (deprecated)}
- {name: an existing queue, old: {spec: {class: fast}}, patch: {spec: {class: legacy}}, expect: allow}
- {name: an invalid queue keeps its spec, old: {spec: {min: 11}}, patch: {metadata: {labels: {a: b}}}, expect: allow}
