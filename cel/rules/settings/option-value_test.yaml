rule: option-value
defaults:
  old: {spec: {replicas: 3, etcd: {}}}
  message: >-
    A value in spec.etcd.options is refused: it does not have the format of its option. Use plain integers for sizes and for heartbeat-interval and election-timeout (milliseconds), and durations such as 5s for other times. See docs/etcd/options.md. (option-value)
cases:
- name: valid values
  patch: {spec: {etcd: {options: {max-request-bytes: 6291456, grpc-keepalive-timeout: 1m30s, enable-pprof: "true", max-txn-ops: "512"}}}}
  expect: allow
- name: a size with a unit
  patch: {spec: {etcd: {options: {max-request-bytes: 5Mi, log-level: info}}}}
  expect: deny
- name: a duration for milliseconds
  patch: {spec: {etcd: {options: {heartbeat-interval: 500ms}}}}
  expect: deny
- name: an unknown level
  patch: {spec: {etcd: {options: {log-level: verbose}}}}
  expect: deny
- name: an unknown option is left to its own rule
  patch: {spec: {etcd: {options: {color: red}}}}
  expect: {verdict: deny, rule: option-supported}
  message: >-
    The option color is refused: etcd has no such option, or Quorate does not support it. Use a name from docs/etcd/options.md, without leading dashes and without experimental-. (option-supported)
- {name: no options, patch: {spec: {replicas: 5}}, expect: allow}
- name: at creation
  operation: CREATE
  patch: {spec: {etcd: {options: {log-level: verbose}}}}
  expect: deny
- {name: stored options stay editable, old: {spec: {etcd: {options: {log-level: verbose}}}}, patch: {spec: {replicas: 5}}, expect: allow}
- {name: options removed, old: {spec: {etcd: {options: {log-level: verbose}}}}, patch: {spec: {etcd: {options: null}}}, expect: allow}
