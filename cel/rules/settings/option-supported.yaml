id: option-supported
doc: spec.etcd.options can have only supported etcd options, and none that Quorate sets or that can lose data.
resource: etcds
path: spec.etcd
# Options that do not change are not judged, so that other updates need no webhook.
expression: |
  self.?options == oldSelf.?options || !has(self.options) || self.options.all(name, name.matches(
    '^(backend-batch-interval|backend-batch-limit|backend-bbolt-freelist-type|bcrypt-cost|cipher-suites|compaction-batch-limit|compaction-sleep-interval|election-timeout|enable-grpc-gateway|enable-pprof|grpc-keepalive-interval|grpc-keepalive-min-time|grpc-keepalive-timeout|heartbeat-interval|initial-election-tick-advance|log-level|max-concurrent-streams|max-request-bytes|max-txn-ops|metrics|snapshot-count|tls-min-version|warning-apply-duration|watch-progress-notify-interval)$'))
message: >-
  An option is refused: Quorate sets it, it can lose data, or it is not a supported etcd option. Use a name from docs/etcd/options.md. (option-supported)
messageExpression: |
  [self.options.filter(name, !name.matches(
    '^(backend-batch-interval|backend-batch-limit|backend-bbolt-freelist-type|bcrypt-cost|cipher-suites|compaction-batch-limit|compaction-sleep-interval|election-timeout|enable-grpc-gateway|enable-pprof|grpc-keepalive-interval|grpc-keepalive-min-time|grpc-keepalive-timeout|heartbeat-interval|initial-election-tick-advance|log-level|max-concurrent-streams|max-request-bytes|max-txn-ops|metrics|snapshot-count|tls-min-version|warning-apply-duration|watch-progress-notify-interval)$'))].map(names, names.filter(a, names.all(b, a <= b))[0]).map(name,
    'The option %s %s (option-supported)'.format([name, name.matches(
      '^(name|data-dir|wal-dir|config-file|quota-backend-bytes|max-(wals|snapshots|learners)|force-new-cluster|unsafe-no-fsync|strict-reconfig-check|pre-vote|feature-gates|(experimental-)?bootstrap-defrag-.*|(listen|advertise|initial-advertise|initial-cluster|discovery|auto-compaction|auth-token|peer|client)(-.*)?|(cert|key|trusted-ca)-file|auto-tls)$')
      ? 'is refused: Quorate sets it from the spec, or it can lose data. Remove it, and use the field of spec.etcd if there is one.'
      : 'is refused: etcd has no such option, or Quorate does not support it. Use a name from docs/etcd/options.md, without leading dashes and without experimental-.']))[0]
reason: FieldValueInvalid
fieldPath: .options
layers: [webhook, vap]
binds: everyone
