id: option-supported
doc: spec.etcd.options can have only supported etcd options, and none that Quorate sets or that can lose data.
resource: etcds
path: spec.etcd
variables:
- name: integerOptions
  expression: |
    ['backend-batch-limit', 'bcrypt-cost', 'compaction-batch-limit', 'election-timeout', 'heartbeat-interval', 'max-concurrent-streams',
      'max-request-bytes', 'max-txn-ops', 'snapshot-count']
- name: durationOptions
  expression: |
    ['backend-batch-interval', 'compaction-sleep-interval', 'grpc-keepalive-interval', 'grpc-keepalive-min-time',
      'grpc-keepalive-timeout', 'warning-apply-duration', 'watch-progress-notify-interval']
- name: otherOptions
  expression: |
    ['enable-grpc-gateway', 'enable-pprof', 'initial-election-tick-advance', 'backend-bbolt-freelist-type', 'cipher-suites',
      'log-level', 'metrics', 'tls-min-version']
- name: unsupported
  expression: self.options.filter(name, !(name in variables.integerOptions + variables.durationOptions + variables.otherOptions))
# The keys of a map have no order, and every layer has to name the same option.
- name: firstUnsupported
  expression: variables.unsupported.filter(a, variables.unsupported.all(b, a <= b))[0]
- name: isReserved
  expression: |
    variables.firstUnsupported.matches(
      '^(name|data-dir|wal-dir|config-file|quota-backend-bytes|max-(wals|snapshots|learners)|force-new-cluster|unsafe-no-fsync|strict-reconfig-check|pre-vote|feature-gates|(experimental-)?bootstrap-defrag-.*|(listen|advertise|initial-advertise|initial-cluster|discovery|auto-compaction|auth-token|peer|client)(-.*)?|(cert|key|trusted-ca)-file|auto-tls)$')
# Options that do not change are not judged, so that other updates need no webhook.
expression: |
  self.?options == oldSelf.?options || !has(self.options) || variables.unsupported == []
message: >-
  An option is refused: Quorate sets it, it can lose data, or it is not a supported etcd option. Use a name from docs/etcd/options.md. (option-supported)
messageExpression: |
  'The option %s %s (option-supported)'.format([variables.firstUnsupported, variables.isReserved
    ? 'is refused: Quorate sets it from the spec, or it can lose data. Remove it, and use the field of spec.etcd if there is one.'
    : 'is refused: etcd has no such option, or Quorate does not support it. Use a name from docs/etcd/options.md, without leading dashes and without experimental-.'])
reason: FieldValueInvalid
fieldPath: .options
layers: [webhook, vap]
binds: everyone
