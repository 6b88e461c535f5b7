id: election-timeout-too-short
doc: Warns when the option election-timeout is less than five times heartbeat-interval.
resource: etcds
path: spec.etcd
action: warn
# Other rules and the controller report a value that is no number, or out of range.
expression: |
  self.?options == oldSelf.?options || !self.?options.hasValue()
  || ['election-timeout', 'heartbeat-interval'].exists(name, name in self.options && !string(self.options[name]).matches('^[0-9]{1,9}$'))
  || ('election-timeout' in self.options ? int(self.options['election-timeout']) / 5 : 200)
    >= ('heartbeat-interval' in self.options ? int(self.options['heartbeat-interval']) : 100)
message: >-
  election-timeout (1000 by default) is less than five times heartbeat-interval (100 by default), so Quorate will not apply spec.etcd.options. Raise election-timeout. (election-timeout-too-short)
reason: FieldValueInvalid
fieldPath: .options
layers: [webhook]
binds: everyone
