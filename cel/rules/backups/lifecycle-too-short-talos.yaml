id: lifecycle-too-short-talos
doc: The retention and the window of a TalosEtcdBackup must fit the age at which the bucket's lifecycle rule deletes objects.
resource: talosetcdbackups
path: spec
# The controller reports what only a cron parser can find.
expression: |
  !has(self.lifecycleExpirationDays) ||
  // The daily, weekly and monthly snapshots must not expire.
  (!has(self.keep) ||
    (!has(self.keep.daily) || self.keep.daily <= self.lifecycleExpirationDays) &&
    (!has(self.keep.weekly) || 7 * self.keep.weekly <= self.lifecycleExpirationDays) &&
    (!has(self.keep.monthly) || 30 * self.keep.monthly <= self.lifecycleExpirationDays)) &&
  // The schedule has at least this many hours between two snapshots.
  [self.schedule.matches('^(@weekly|[0-9]+ +[0-9]+ +[*] +[*] +[0-9A-Za-z]+$)') ? 168 :
    self.schedule.matches('^(@daily|[0-9]+ +[0-9]+ )') ? 24 :
    self.schedule.matches('^(@hourly|[0-9]+ )') ? 1 : 0].map(hours,
    // The retained snapshots must not expire,
    self.retention * hours <= 24 * self.lifecycleExpirationDays &&
    // nor the window with the snapshot before its start.
    (!has(self.continuous) || duration(self.continuous.window).getSeconds() + 3600 * hours <= 86400 * self.lifecycleExpirationDays))[0]
message: >-
  This spec.lifecycleExpirationDays is refused: the bucket would delete snapshots that spec.retention (48 by default), spec.keep or spec.continuous.window needs. The window also needs the scheduled snapshot before its start. Lower those fields, or raise the age of the bucket's rule and this field. (lifecycle-too-short-talos)
reason: FieldValueInvalid
fieldPath: .lifecycleExpirationDays
layers: [crd, webhook, vap]
binds: everyone
