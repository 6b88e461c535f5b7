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
- name: every option
  patch:
    spec:
      etcd:
        options:
          backend-batch-interval: 5s
          backend-batch-limit: 10
          backend-bbolt-freelist-type: map
          bcrypt-cost: 10
          cipher-suites: TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256
          compaction-batch-limit: 10
          compaction-sleep-interval: 5s
          election-timeout: 1000
          enable-grpc-gateway: "true"
          enable-pprof: "true"
          grpc-keepalive-interval: 5s
          grpc-keepalive-min-time: 5s
          grpc-keepalive-timeout: 5s
          heartbeat-interval: 10
          initial-election-tick-advance: "true"
          log-level: warn
          max-concurrent-streams: 10
          max-request-bytes: 10
          max-txn-ops: 10
          metrics: extensive
          snapshot-count: 10
          tls-min-version: TLS1.2
          warning-apply-duration: 5s
          watch-progress-notify-interval: 5s
  expect: allow
- {name: a wrong backend-batch-interval, patch: {spec: {etcd: {options: {backend-batch-interval: x}}}}, expect: deny}
- {name: a wrong backend-batch-limit, patch: {spec: {etcd: {options: {backend-batch-limit: x}}}}, expect: deny}
- {name: a wrong backend-bbolt-freelist-type, patch: {spec: {etcd: {options: {backend-bbolt-freelist-type: x}}}}, expect: deny}
- {name: a wrong bcrypt-cost, patch: {spec: {etcd: {options: {bcrypt-cost: x}}}}, expect: deny}
- {name: a wrong cipher-suites, patch: {spec: {etcd: {options: {cipher-suites: x}}}}, expect: deny}
- {name: a wrong compaction-batch-limit, patch: {spec: {etcd: {options: {compaction-batch-limit: x}}}}, expect: deny}
- {name: a wrong compaction-sleep-interval, patch: {spec: {etcd: {options: {compaction-sleep-interval: x}}}}, expect: deny}
- {name: a wrong election-timeout, patch: {spec: {etcd: {options: {election-timeout: x}}}}, expect: deny}
- {name: a wrong enable-grpc-gateway, patch: {spec: {etcd: {options: {enable-grpc-gateway: x}}}}, expect: deny}
- {name: a wrong enable-pprof, patch: {spec: {etcd: {options: {enable-pprof: x}}}}, expect: deny}
- {name: a wrong grpc-keepalive-interval, patch: {spec: {etcd: {options: {grpc-keepalive-interval: x}}}}, expect: deny}
- {name: a wrong grpc-keepalive-min-time, patch: {spec: {etcd: {options: {grpc-keepalive-min-time: x}}}}, expect: deny}
- {name: a wrong grpc-keepalive-timeout, patch: {spec: {etcd: {options: {grpc-keepalive-timeout: x}}}}, expect: deny}
- {name: a wrong initial-election-tick-advance, patch: {spec: {etcd: {options: {initial-election-tick-advance: x}}}}, expect: deny}
- {name: a wrong max-concurrent-streams, patch: {spec: {etcd: {options: {max-concurrent-streams: x}}}}, expect: deny}
- {name: a wrong max-txn-ops, patch: {spec: {etcd: {options: {max-txn-ops: x}}}}, expect: deny}
- {name: a wrong metrics, patch: {spec: {etcd: {options: {metrics: x}}}}, expect: deny}
- {name: a wrong snapshot-count, patch: {spec: {etcd: {options: {snapshot-count: x}}}}, expect: deny}
- {name: a wrong tls-min-version, patch: {spec: {etcd: {options: {tls-min-version: x}}}}, expect: deny}
- {name: a wrong warning-apply-duration, patch: {spec: {etcd: {options: {warning-apply-duration: x}}}}, expect: deny}
- {name: a wrong watch-progress-notify-interval, patch: {spec: {etcd: {options: {watch-progress-notify-interval: x}}}}, expect: deny}
