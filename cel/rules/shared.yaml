# Variables for several rules about an Etcd.
variables:
# The TLS that the Etcd has. A spec without tls, clientTLS and peerTLS gets it from the status.
#
# Whether such a spec means an empty tls. An Etcd that an earlier release has formed has no status.peerTLS at first.
- name: hasDefaultTLS
  expression: |
    oldSelf.?status.?peerTLS.hasValue() ? oldSelf.status.peerTLS in ['Switching', 'Enabled']
    : !oldSelf.?status.?clusterID.hasValue() && !self.spec.?etcd.?insecure.orValue(false)
# The new spec.etcd, followed by the old one. At creation, the two are equal. The lists below have the same order.
- name: specs
  expression: |
    [self.spec.?etcd.orValue({}), oldSelf == null ? self.spec.?etcd.orValue({}) : oldSelf.spec.?etcd.orValue({})]
- name: hasPeerTLS
  expression: |
    variables.specs.map(c, has(c.peerTLS) || (has(c.tls) ? c.tls.?peers.orValue(true) : !has(c.clientTLS) && variables.hasDefaultTLS))
- name: protocols
  expression: |
    variables.specs.map(c, {
      'issuesClientTLS':
        has(c.tls) ? bool(c.tls.?clients.orValue(true)) : !has(c.clientTLS) && !has(c.peerTLS) && variables.hasDefaultTLS,
      'hasOwnClientTLS': has(c.clientTLS),
      'ignoresCertificates': c.?clientCertificates == optional.of('Ignored'),
      'hasAuth': has(c.auth) && !c.auth.?disabled.orValue(false)
    })
- name: hasClientTLS
  expression: variables.protocols[0].issuesClientTLS || variables.protocols[0].hasOwnClientTLS
- name: verifiesCertificates
  expression: variables.protocols.map(p, (p.issuesClientTLS || p.hasOwnClientTLS) && !p.ignoresCertificates)
- name: admitsAnyClient
  expression: '[0, 1].map(i, !variables.verifiesCertificates[i] && !variables.protocols[i].hasAuth)'
# A disaster must not end in a refusal, so the manifest of an open Etcd is admitted if the Etcd continues with earlier data.
- name: mayBeOpen
  expression: |
    self.spec.?etcd.?insecure.orValue(false) || oldSelf == null && (
      self.spec.?storage.?adoptClusterID.hasValue() || self.spec.?etcd.?bootstrapWithExistingCluster.hasValue()
      || self.spec.?etcd.?restoreFrom.hasValue() || self.metadata.?labels[?'velero.io/restore-name'].hasValue())

# The etcd version that the spec asks for. Each version has the form 3.6.16, or is empty.
- name: askedVersion
  expression: self.spec.?etcd.?version.orValue('').replace('v', '')
- name: askedImage
  expression: self.spec.?etcd.?image.orValue('')
- name: keepsVersionAndImage
  expression: |
    variables.askedVersion == oldSelf.?spec.?etcd.?version.orValue('').replace('v', '')
    && variables.askedImage == oldSelf.?spec.?etcd.?image.orValue('')
- name: numbersInTag
  expression: variables.askedImage.find(':v?[0-9]+[.][0-9]+[.][0-9]+').find('[0-9].*')
# A date and 0.0.0 are no versions. The controller's counterpart is guard.ReleaseInImage.
- name: taggedVersion
  expression: |
    variables.numbersInTag.matches('^[0-9]{1,3}[.][0-9]{1,3}[.]') && variables.numbersInTag != '0.0.0' ? variables.numbersInTag : ''
