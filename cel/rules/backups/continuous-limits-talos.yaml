id: continuous-limits-talos
doc: The continuous backup of a TalosEtcdBackup has an interval from 5s to 10m, and a window of 1 to 20,000 intervals.
resource: talosetcdbackups
path: spec
expression: |
  !has(self.continuous) ||
  duration(self.continuous.interval).getSeconds() >= 5 && duration(self.continuous.interval).getSeconds() <= 600 &&
  duration(self.continuous.window) >= duration(self.continuous.interval) &&
  duration(self.continuous.window).getSeconds() <= 20000 * duration(self.continuous.interval).getSeconds()
message: >-
  This spec.continuous is refused: recording and listing the changes would overload the object store, or keep none of them. Set an interval from 5s to 10m, and a window of 1 to 20,000 intervals. (continuous-limits-talos)
reason: FieldValueInvalid
fieldPath: .continuous
layers: [crd, webhook, vap]
binds: everyone
