id: lifecycle-too-long
doc: The bucket's lifecycle rule must not leave an EtcdBackup or an ExternalEtcdBackup more objects than Quorate can list.
resources: [etcdbackups, externaletcdbackups]
path: spec
# The controller reports other schedules with too many snapshots.
expression: |
  !has(self.lifecycleExpirationDays) ||
  (self.lifecycleExpirationDays <= 366 || !self.schedule.matches('^(@hourly|[^ ]+( +[*]){4})$')) &&
  (!self.schedule.matches('^[*]/[0-9]{1,2}( +[*]){4}$') || self.lifecycleExpirationDays <= 6 * int(self.schedule.find('[0-9]+'))) &&
  (!has(self.continuous) || self.lifecycleExpirationDays <= 3 * duration(self.continuous.interval).getSeconds())
message: >-
  This spec.lifecycleExpirationDays is refused: so many objects would accumulate that Quorate could not list them all. Hourly snapshots allow 366 days, more frequent ones allow proportionally fewer, and a continuous backup allows three days for each second of its interval. Take snapshots less often, raise spec.continuous.interval, or lower the age of the bucket's rule and this field. (lifecycle-too-long)
reason: FieldValueInvalid
fieldPath: .lifecycleExpirationDays
layers: [crd, webhook, vap]
binds: everyone
