id: option-value
doc: Each value in spec.etcd.options must have the format of its option.
resource: etcds
path: spec.etcd
variables:
- name: hasValidIntegers
  expression: |
    ['backend-batch-limit', 'bcrypt-cost', 'compaction-batch-limit', 'election-timeout', 'heartbeat-interval', 'max-concurrent-streams',
      'max-request-bytes', 'max-txn-ops', 'snapshot-count']
    .all(name, !(name in self.options) || string(self.options[name]).matches('^[0-9]+$'))
- name: hasValidDurations
  expression: |
    ['backend-batch-interval', 'compaction-sleep-interval', 'grpc-keepalive-interval', 'grpc-keepalive-min-time',
      'grpc-keepalive-timeout', 'warning-apply-duration', 'watch-progress-notify-interval']
    .all(name, !(name in self.options) || string(self.options[name]).matches('^([0-9.]+(ms|s|m|h))+$'))
- name: hasValidBooleans
  expression: |
    ['enable-grpc-gateway', 'enable-pprof', 'initial-election-tick-advance']
    .all(name, !(name in self.options) || string(self.options[name]).matches('^(true|false)$'))
- name: otherFormats
  expression: |
    {
      'backend-bbolt-freelist-type': '^(array|map)$',
      'cipher-suites': '^[A-Z0-9_, ]+$',
      'log-level': '^(debug|info|warn|error)$',
      'metrics': '^(basic|extensive)$',
      'tls-min-version': '^TLS1[.][23]$'
    }
- name: hasValidOthers
  expression: variables.otherFormats.all(name, !(name in self.options) || string(self.options[name]).matches(variables.otherFormats[name]))
# Options that do not change are not judged, so that other updates need no webhook.
expression: |
  self.?options == oldSelf.?options || !has(self.options)
  || variables.hasValidIntegers && variables.hasValidDurations && variables.hasValidBooleans && variables.hasValidOthers
message: >-
  A value in spec.etcd.options is refused: it does not have the format of its option. Use plain integers for sizes and for heartbeat-interval and election-timeout (milliseconds), and durations such as 5s for other times. See docs/etcd/options.md. (option-value)
reason: FieldValueInvalid
fieldPath: .options
layers: [webhook, vap]
binds: everyone
