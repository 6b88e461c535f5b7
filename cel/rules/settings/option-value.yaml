id: option-value
doc: Each value in spec.etcd.options must have the format of its option.
resource: etcds
path: spec.etcd
# Options that do not change are not judged, so that other updates need no webhook.
expression: |
  self.?options == oldSelf.?options || !has(self.options) || self.options.all(name, !name.matches(
    '^(backend-batch-interval|backend-batch-limit|backend-bbolt-freelist-type|bcrypt-cost|cipher-suites|compaction-batch-limit|compaction-sleep-interval|election-timeout|enable-grpc-gateway|enable-pprof|grpc-keepalive-interval|grpc-keepalive-min-time|grpc-keepalive-timeout|heartbeat-interval|initial-election-tick-advance|log-level|max-concurrent-streams|max-request-bytes|max-txn-ops|metrics|snapshot-count|tls-min-version|warning-apply-duration|watch-progress-notify-interval)$')
    || (name + '=' + string(self.options[name])).matches(
    '^((backend-batch-limit|bcrypt-cost|compaction-batch-limit|election-timeout|heartbeat-interval|max-concurrent-streams|max-request-bytes|max-txn-ops|snapshot-count)=[0-9]+|(backend-batch-interval|compaction-sleep-interval|grpc-keepalive-interval|grpc-keepalive-min-time|grpc-keepalive-timeout|warning-apply-duration|watch-progress-notify-interval)=([0-9.]+(ms|s|m|h))+|(enable-grpc-gateway|enable-pprof|initial-election-tick-advance)=(true|false)|backend-bbolt-freelist-type=(array|map)|cipher-suites=[A-Z0-9_, ]+|log-level=(debug|info|warn|error)|metrics=(basic|extensive)|tls-min-version=TLS1[.][23])$'))
message: >-
  A value in spec.etcd.options is refused: it does not have the format of its option. Use plain integers for sizes and for heartbeat-interval and election-timeout (milliseconds), and durations such as 5s for other times. See docs/etcd/options.md. (option-value)
reason: FieldValueInvalid
fieldPath: .options
layers: [webhook, vap]
binds: everyone
