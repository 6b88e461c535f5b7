apiVersion: quorate.dev/v1alpha1
kind: AdmissionRule
metadata:
  name: recent-backup
spec:
  doc: An Etcd cannot be scaled in or upgraded without a verified backup from the last hour.
  resource: etcds
  action: Deny
  # The backups are read only if the first two lines do not decide.
  expression: |
    self.spec.replicas >= oldSelf.spec.replicas
      && self.spec.?etcd.?version == oldSelf.spec.?etcd.?version && self.spec.?etcd.?image == oldSelf.spec.?etcd.?image
    || now - facts.lastVerifiedBackup <= duration('1h')
  message: This Etcd has no verified backup from the last hour. Create an EtcdBackup, or run quorate backup now if it has one.
