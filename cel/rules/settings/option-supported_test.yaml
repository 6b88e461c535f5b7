rule: option-supported
defaults:
  old: {spec: {replicas: 3, etcd: {}}}
cases:
- name: supported options
  patch: {spec: {etcd: {options: {max-txn-ops: 512, log-level: debug}}}}
  expect: allow
- name: an option that Quorate sets
  patch: {spec: {etcd: {options: {log-level: debug, listen-client-urls: x}}}}
  expect: deny
  message: >-
    The option listen-client-urls is refused: Quorate sets it from the spec, or it can lose data. Remove it, and use the field of spec.etcd if there is one. (option-supported)
- name: an option that can lose data
  patch: {spec: {etcd: {options: {unsafe-no-fsync: "true"}}}}
  expect: deny
  message: >-
    The option unsafe-no-fsync is refused: Quorate sets it from the spec, or it can lose data. Remove it, and use the field of spec.etcd if there is one. (option-supported)
- name: a misspelled option
  patch: {spec: {etcd: {options: {max-txn-op: 512, snapshot-counts: 5}}}}
  expect: deny
  message: >-
    The option max-txn-op is refused: etcd has no such option, or Quorate does not support it. Use a name from docs/etcd/options.md, without leading dashes and without experimental-. (option-supported)
- name: an option written as a flag
  patch: {spec: {etcd: {options: {--max-txn-ops: 512}}}}
  expect: deny
  message: >-
    The option --max-txn-ops is refused: etcd has no such option, or Quorate does not support it. Use a name from docs/etcd/options.md, without leading dashes and without experimental-. (option-supported)
- {name: no options, patch: {spec: {replicas: 5}}, expect: allow}
- name: at creation
  operation: CREATE
  patch: {spec: {etcd: {options: {color: red}}}}
  expect: deny
  message: >-
    The option color is refused: etcd has no such option, or Quorate does not support it. Use a name from docs/etcd/options.md, without leading dashes and without experimental-. (option-supported)
- {name: stored options stay editable, old: {spec: {etcd: {options: {color: red}}}}, patch: {spec: {replicas: 5}}, expect: allow}
- {name: options removed, old: {spec: {etcd: {options: {color: red}}}}, patch: {spec: {etcd: {options: null}}}, expect: allow}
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
