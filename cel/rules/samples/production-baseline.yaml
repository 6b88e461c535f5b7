apiVersion: quorate.dev/v1alpha1
kind: AdmissionRule
metadata:
  name: production-baseline
spec:
  doc: An Etcd in a production namespace needs TLS and an EtcdBackup.
  resource: etcds
  operations: [CREATE, UPDATE]
  namespaceSelector:
    matchLabels: {environment: production}
  # Warn first, and change this to Deny once status.violations is empty. With Deny, create the
  # EtcdBackup before its Etcd.
  action: Warn
  live:
    backups: {resource: etcdbackups}
  variables:
  # A spec that names no TLS has it, unless the Etcd is open or is created with insecure.
  - name: hasDefaultTLS
    expression: |
      oldSelf.?status.?peerTLS.hasValue() ? oldSelf.status.peerTLS in ['Switching', 'Enabled']
      : !self.spec.?etcd.?insecure.orValue(false)
  - name: namesTLS
    expression: self.spec.?etcd.?tls.hasValue() || self.spec.?etcd.?clientTLS.hasValue() || self.spec.?etcd.?peerTLS.hasValue()
  - name: hasClientTLS
    expression: has(self.spec.etcd.clientTLS) || has(self.spec.etcd.tls) && self.spec.etcd.tls.?clients.orValue(true)
  - name: hasPeerTLS
    expression: has(self.spec.etcd.peerTLS) || has(self.spec.etcd.tls) && self.spec.etcd.tls.?peers.orValue(true)
  # An update that leaves the spec alone is allowed, so that an older Etcd can still be labelled and deleted.
  expression: |
    request.operation == 'UPDATE' && self.spec == oldSelf.spec
    || (variables.namesTLS ? variables.hasClientTLS && variables.hasPeerTLS : variables.hasDefaultTLS)
      && live.backups.exists(b, b.spec.etcdRef.name == self.metadata.name)
  message: A production Etcd needs TLS and a backup. Set spec.etcd.tls, and create an EtcdBackup for this Etcd.
