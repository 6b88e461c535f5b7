# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-etcds
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    resourceRules:
    - apiGroups:
      - quorate.dev
      apiVersions:
      - '*'
      operations:
      - CREATE
      - UPDATE
      resources:
      - etcds
      - etcds/status
      scope: '*'
  validations:
  - expression: |-
      variables.spec == null || (
      !(has(variables.spec.storage) && has(variables.spec.storage.adoptClusterID)
        && has(variables.spec.etcd) && has(variables.spec.etcd.bootstrapWithExistingCluster))
      ) ? true : variables.spec == variables.oldSpec
    message: 'Setting both storage.adoptClusterID and bootstrapWithExistingCluster
      is refused: the members can either resume the cluster stored on their PVCs or
      join an existing cluster. Remove one of the two fields. (adopt-or-bootstrap)'
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_storage ? true :
      oldObject == null || (
      !object.spec.?storage.?adoptClusterID.hasValue()
      || has(oldObject.spec.storage) && has(oldObject.spec.storage.adoptClusterID)
        && object.spec.storage.adoptClusterID == oldObject.spec.storage.adoptClusterID
      )
    message: 'Setting storage.adoptClusterID on an existing Etcd is refused: the field
      can be set only at creation. Delete this Etcd, which keeps its PVCs, and recreate
      it with this ID. (adopt-set-at-creation)'
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      oldObject == null || (
      !oldObject.spec.?etcd.?auth.hasValue() || object.spec.?etcd.?auth.hasValue() || !oldObject.?status.?authenticationEnabled.orValue(false)
      )
    message: 'Removing spec.etcd.auth is refused: authentication is enabled, and Quorate
      would lose its access. To turn authentication off, set auth.disabled to true
      and wait for condition Ready first. (auth-disabled-first)'
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      variables.specEtcd == null || (
      !has(variables.specEtcd.auth) || has(variables.specEtcd.auth.rootPasswordSecretRef)
      || (has(variables.specEtcd.clientTLS) || (has(variables.specEtcd.tls) ? variables.specEtcd.tls.?clients.orValue(true) : !has(variables.specEtcd.peerTLS)))
        && (!has(variables.specEtcd.clientCertificates) || variables.specEtcd.clientCertificates != 'Ignored')
      ) ? true : variables.specEtcd == variables.oldSpecEtcd
    message: 'spec.etcd.auth without rootPasswordSecretRef is refused: this Etcd verifies
      no client certificates, so nobody could log in as root. Set rootPasswordSecretRef,
      or set tls and leave clientCertificates at Required. (auth-needs-password-or-tls)'
    reason: Invalid
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      oldObject == null || (
      // Refuse if both specs name an existing cluster,
      !(oldObject.spec.?etcd.?bootstrapWithExistingCluster.hasValue()
        && has(object.spec.etcd) && has(object.spec.etcd.bootstrapWithExistingCluster)
        // and the Etcd is still joining,
        && has(oldObject.status) && has(oldObject.status.conditions)
        && oldObject.status.conditions.exists(c, c.type == 'BootstrappedWithExistingCluster' && c.status != 'True')
        // and a member is new or changed,
        && (object.spec.etcd.bootstrapWithExistingCluster.members.exists(m,
            !oldObject.spec.etcd.bootstrapWithExistingCluster.members.exists(o, o == m))
          // or no client endpoint is kept.
          || !oldObject.spec.etcd.bootstrapWithExistingCluster.clientEndpoints.exists(o,
            object.spec.etcd.bootstrapWithExistingCluster.clientEndpoints.exists(e, e == o))))
      )
    message: Adding or changing bootstrap members, or replacing all client endpoints,
      is refused while this Etcd is still joining. Wait until condition BootstrappedWithExistingCluster
      is True, then try again. (bootstrap-frozen-until-joined)
    messageExpression: |-
      variables.unchanged_spec_etcd ? '' :
      // Name the first member that is new or changed.
      object.spec.etcd.bootstrapWithExistingCluster.members.exists(m,
        !oldObject.spec.etcd.bootstrapWithExistingCluster.members.exists(o, o == m))
      ? 'Adding or changing bootstrap member %s is refused while this Etcd is still joining. Wait until condition BootstrappedWithExistingCluster is True, then try again. (bootstrap-frozen-until-joined)'.format([
        object.spec.etcd.bootstrapWithExistingCluster.members.filter(m,
          !oldObject.spec.etcd.bootstrapWithExistingCluster.members.exists(o, o == m))[0].name])
      // Otherwise the endpoints were replaced.
      : 'Replacing all client endpoints is refused while this Etcd is still joining: %s could belong to a different cluster. Keep one of the current endpoints, such as %s, or wait until condition BootstrappedWithExistingCluster is True. (bootstrap-frozen-until-joined)'.format([
        object.spec.etcd.bootstrapWithExistingCluster.clientEndpoints[0],
        oldObject.spec.etcd.bootstrapWithExistingCluster.clientEndpoints[0]])
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      variables.specEtcdBootstrapWithExistingCluster == null || (
      variables.specEtcdBootstrapWithExistingCluster.members.all(m, variables.specEtcdBootstrapWithExistingCluster.members.exists_one(n, n.name == m.name))
      ) ? true : variables.specEtcdBootstrapWithExistingCluster == variables.oldSpecEtcdBootstrapWithExistingCluster
    message: 'Listing a bootstrap member twice is refused: members are identified
      by name when they are removed. List each member once, with all of its peer URLs.
      (bootstrap-names-unique)'
    reason: Invalid
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      oldObject == null || (
      // Refuse if the new spec names an existing cluster,
      !(object.spec.?etcd.?bootstrapWithExistingCluster.hasValue()
        // and bootstrap members are being removed,
        && has(oldObject.status) && has(oldObject.status.conditions)
        && oldObject.status.conditions.exists(c, c.type == 'ScaleOperationInProgress'
          && c.status == 'True' && c.reason == 'BootstrapMembersRemoval')
        // and a member that the status still records is in the new list,
        && has(oldObject.status.bootstrapWithExistingClusterMembers)
        && oldObject.status.bootstrapWithExistingClusterMembers.exists(j,
          object.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == j.name)
          // but not in the old list.
          && !(has(oldObject.spec.etcd) && has(oldObject.spec.etcd.bootstrapWithExistingCluster)
            && oldObject.spec.etcd.bootstrapWithExistingCluster.members.exists(o, o.name == j.name))))
      )
    message: Adding back a bootstrap member is refused while BootstrapMembersRemoval
      is in progress. Wait until condition ScaleOperationInProgress is False. A removed
      member can rejoin only as a new member. (bootstrap-readd-blocked)
    messageExpression: |-
      variables.unchanged_spec_etcd ? '' :
      'Adding back bootstrap member %s is refused: BootstrapMembersRemoval is in progress. Wait until condition ScaleOperationInProgress is False. A removed member can rejoin only as a new member. (bootstrap-readd-blocked)'.format([
        oldObject.status.bootstrapWithExistingClusterMembers.filter(j,
          object.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == j.name)
          && !(has(oldObject.spec.etcd) && has(oldObject.spec.etcd.bootstrapWithExistingCluster)
            && oldObject.spec.etcd.bootstrapWithExistingCluster.members.exists(o, o.name == j.name)))[0].name])
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      oldObject == null || (
      // Refuse if both specs name an existing cluster,
      !(oldObject.spec.?etcd.?bootstrapWithExistingCluster.hasValue()
        && has(object.spec.etcd) && has(object.spec.etcd.bootstrapWithExistingCluster)
        // and the Etcd is scaling,
        && has(oldObject.status) && has(oldObject.status.conditions)
        && oldObject.status.conditions.exists(c, c.type == 'ScaleOperationInProgress'
          && c.status == 'True' && c.reason in ['ScalingIn', 'ScalingOut'])
        // and a name is missing from the new list.
        && oldObject.spec.etcd.bootstrapWithExistingCluster.members.exists(o,
          !object.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == o.name)))
      )
    message: Removing bootstrap members is refused while the cluster is scaling. Wait
      until condition ScaleOperationInProgress is False, then remove them again. (bootstrap-removal-blocked)
    messageExpression: |-
      variables.unchanged_spec_etcd ? '' :
      'Removing bootstrap member %s is refused: %s is in progress. Wait until condition ScaleOperationInProgress is False, then remove it again%s. (bootstrap-removal-blocked)'.format([
        // The first missing name, and the operation.
        oldObject.spec.etcd.bootstrapWithExistingCluster.members.filter(o,
          !object.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == o.name))[0].name,
        oldObject.status.conditions.filter(c, c.type == 'ScaleOperationInProgress')[0].reason,
        // A scale-out from 0 is the join.
        has(oldObject.status.scaleOperation) && oldObject.status.scaleOperation.type == 'ScalingOut' && oldObject.status.scaleOperation.from == 0
        ? '. If the join is Stalled, you can reduce spec.replicas (but not to 0) or delete this Etcd' : ''])
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      oldObject == null || (
      !(object.spec.?etcd.?bootstrapWithExistingCluster.hasValue()
        && !oldObject.spec.?etcd.?bootstrapWithExistingCluster.hasValue()
        && !object.spec.etcd.bootstrapWithExistingCluster.members.all(m,
          has(oldObject.status) && has(oldObject.status.bootstrapWithExistingClusterMembers)
          && oldObject.status.bootstrapWithExistingClusterMembers.exists(j, j.name == m.name)))
      )
    message: 'Setting bootstrapWithExistingCluster on an existing Etcd is refused:
      it already has its own members and data. Create a new Etcd with this field instead.
      (bootstrap-set-at-creation)'
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      oldObject == null || (
      !(oldObject.spec.?etcd.?bootstrapWithExistingCluster.hasValue()
        && !(has(object.spec.etcd) && has(object.spec.etcd.bootstrapWithExistingCluster))
        && has(oldObject.status) && has(oldObject.status.conditions)
        && oldObject.status.conditions.exists(c, c.type == 'ScaleOperationInProgress'
          && c.status == 'True' && c.reason in ['ScalingIn', 'ScalingOut']))
      )
    message: Unsetting bootstrapWithExistingCluster is refused while the cluster is
      scaling. Wait until condition ScaleOperationInProgress is False, then unset
      it again. (bootstrap-unset-blocked)
    messageExpression: |-
      variables.unchanged_spec_etcd ? '' :
      'Unsetting bootstrapWithExistingCluster is refused: %s is in progress. Wait until condition ScaleOperationInProgress is False, then unset it again%s. (bootstrap-unset-blocked)'.format([
        oldObject.status.conditions.filter(c, c.type == 'ScaleOperationInProgress')[0].reason,
        has(oldObject.status.scaleOperation) && oldObject.status.scaleOperation.type == 'ScalingOut' && oldObject.status.scaleOperation.from == 0
        ? '. If the join is Stalled, you can reduce spec.replicas (but not to 0) or delete this Etcd' : ''])
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      oldObject == null || (
      !oldObject.spec.?etcd.?clientTLS.hasValue() || object.spec.?etcd.?clientTLS.hasValue() || !oldObject.?status.?clusterID.hasValue()
      // Client TLS is turned off. A spec that names no TLS has it if the members use TLS between each other.
      || (object.spec.?etcd.?tls.hasValue() ? !object.spec.etcd.tls.?clients.orValue(true)
        : object.spec.?etcd.?peerTLS.hasValue() || !(has(oldObject.status.peerTLS) && oldObject.status.peerTLS in ['Switching', 'Enabled']))
      || has(oldObject.status.trustedManagedCAs) && 'client' in oldObject.status.trustedManagedCAs
      )
    message: 'Replacing clientTLS with tls is refused: the running members do not
      trust Quorate''s CA, and Quorate could not restart them safely. Turn client
      TLS off first, and wait for condition Ready. (client-tls-issuer-kept)'
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      request.?subResource.orValue('') != '' || (
      !variables.clients_authenticated__admitsAnyClient[0] || variables.clients_authenticated__mayBeOpen || oldObject != null && variables.clients_authenticated__admitsAnyClient[1]
      )
    message: 'These settings are refused: any pod could read and overwrite every key.
      Use TLS with client certificates, or set spec.etcd.auth. To accept that, set
      spec.etcd.insecure to true, and keep tls if the traffic should be encrypted.
      (clients-authenticated)'
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      request.operation != 'UPDATE' || request.?subResource.orValue('') != '' || (
      object.spec.?etcd.?tls.hasValue() || (variables.clients_switch_on_purpose__protocols[0].issuesClientTLS
        // The default begins to apply when tls or peerTLS is removed, and ends when peerTLS is added.
        ? variables.clients_switch_on_purpose__protocols[1].issuesClientTLS || variables.clients_switch_on_purpose__protocols[1].hasOwnClientTLS
        : variables.clients_switch_on_purpose__protocols[0].hasOwnClientTLS || !variables.clients_switch_on_purpose__protocols[1].issuesClientTLS || oldObject.spec.?etcd.?tls.hasValue())
      )
    message: 'This change is refused: it would switch the protocol of the client port,
      and lock out the clients. Say which one they use. For TLS, set spec.etcd.tls
      to {}. For plain HTTP, set spec.etcd.tls.clients to false. (clients-switch-on-purpose)'
    reason: Invalid
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      variables.specEtcdAutoCompaction == null || (
      !has(variables.specEtcdAutoCompaction.retention) ? variables.specEtcdAutoCompaction.mode == 'Never'
      : variables.specEtcdAutoCompaction.mode == 'Periodic' && variables.specEtcdAutoCompaction.retention.matches('^[1-9][0-9]{0,5}[smh]$')
        || variables.specEtcdAutoCompaction.mode == 'Revision' && variables.specEtcdAutoCompaction.retention.matches('^[1-9][0-9]*$')
      ) ? true : variables.specEtcdAutoCompaction == variables.oldSpecEtcdAutoCompaction
    message: 'This retention is refused: it does not match the compaction mode. Use
      a duration such as 30m or 1h for mode Periodic, a number of revisions for mode
      Revision, and no retention for mode Never. (compaction-retention)'
    reason: Invalid
  - expression: |-
      request.operation != 'CREATE' || request.?subResource.orValue('') != '' || (
      [?object.metadata.?name].filter(name, !name.matches('^[a-z][-a-z0-9]{0,50}[a-z0-9]$|^[a-z]$')).size() == 0
      )
    message: 'This name is refused: Kubernetes could not create the pods of this Etcd.
      Use at most 52 lowercase letters, digits and dashes, starting with a letter.
      (etcd-name)'
    messageExpression: |-
      'The name %s%s is refused: Kubernetes could not create the pods of this Etcd. Use at most 52 lowercase letters, digits and dashes, starting with a letter. (etcd-name)'.format([
        object.metadata.name, object.metadata.name.size() > 52 ? ' (%d characters)'.format([object.metadata.name.size()]) : ''])
    reason: Invalid
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      request.?subResource.orValue('') != '' || (
      !object.spec.?etcd.?auth.hasValue() || oldObject != null && oldObject.spec.?etcd == object.spec.?etcd
      || variables.logins_need_client_tls__hasDefaultTLS || has(object.spec.etcd.tls) || has(object.spec.etcd.clientTLS) || has(object.spec.etcd.peerTLS)
      || has(object.spec.etcd.auth.rootPasswordSecretRef) && object.spec.etcd.auth.?users.orValue([]).all(u, u.login == 'Password')
      )
    message: 'spec.etcd.auth is refused: this Etcd has no TLS, so nobody could log
      in with a certificate. Set spec.etcd.tls to {}, or set rootPasswordSecretRef
      and give every user the login Password. (logins-need-client-tls)'
    reason: Invalid
  - expression: |-
      variables.unchanged_spec_pod ? true :
      request.?subResource.orValue('') != '' || (
      ['resources', 'agentResources'].all(field, [?variables.specPod[?field].?limits.?memory].all(limit,
        limit in [?variables.oldSpecPod[?field].?limits.?memory] || !quantity(string(limit)).isLessThan(quantity('16Mi'))))
      )
    message: 'A memory limit below 16Mi is refused: the container could not start.
      Check the unit in resources and agentResources: 512Mi is 512 mebibytes, but
      512m is half a byte. (memory-limit-too-low)'
    reason: Invalid
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      variables.specEtcd == null || (
      !has(variables.specEtcd.metricsPort) || variables.specEtcd.metricsPort != variables.specEtcd.clientPort && variables.specEtcd.metricsPort != variables.specEtcd.peerPort && variables.specEtcd.metricsPort != 8081
      ) ? true : variables.specEtcd == variables.oldSpecEtcd
    message: 'This metricsPort is refused: etcd or its agent already listens on it.
      Use another port, such as 2381. (metrics-port-distinct)'
    reason: Invalid
  - expression: |-
      variables.unchanged_spec_replicas && variables.unchanged_spec_etcd ? true :
      oldObject == null || (
      !(object.spec.replicas != oldObject.spec.replicas
        && oldObject.spec.?etcd.?bootstrapWithExistingCluster.hasValue()
        && !(has(object.spec.etcd) && has(object.spec.etcd.bootstrapWithExistingCluster)
          && oldObject.spec.etcd.bootstrapWithExistingCluster.members.all(o,
            object.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == o.name))))
      )
    message: 'Changing replicas and removing bootstrap members in one update is refused:
      these operations must run one at a time. Apply one change, wait until condition
      ScaleOperationInProgress is False, then apply the other. (one-change-at-a-time)'
    messageExpression: |-
      variables.unchanged_spec_replicas && variables.unchanged_spec_etcd ? '' :
      'Changing replicas from %d to %d and removing %s in one update is refused: these operations must run one at a time. Apply one change, wait until condition ScaleOperationInProgress is False, then apply the other. (one-change-at-a-time)'.format([
        oldObject.spec.replicas, object.spec.replicas,
        has(object.spec.etcd) && has(object.spec.etcd.bootstrapWithExistingCluster)
        ? 'bootstrap member %s'.format([oldObject.spec.etcd.bootstrapWithExistingCluster.members.filter(o,
          !object.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == o.name))[0].name])
        : 'all bootstrap members'])
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_networkPolicy && variables.unchanged_spec_etcd && variables.unchanged_spec_service ? true :
      request.operation != 'UPDATE' || request.?subResource.orValue('') != '' || (
      variables.open_etcd_exposed__mayBeOpen
      || !(variables.open_etcd_exposed__hasOpenClientPort && variables.open_etcd_exposed__exposesService)
        && (has(object.spec.networkPolicy) || !has(oldObject.spec.networkPolicy) || !variables.open_etcd_exposed__hasOpenClientPort && variables.open_etcd_exposed__hasClosedPeerPort)
      )
    message: 'This change of spec.service or spec.networkPolicy is refused: the Etcd
      is open, so more callers could read and overwrite every key. First set spec.etcd.tls
      to {}, and wait until the Etcd is Ready. To accept an open Etcd, set spec.etcd.insecure
      to true. (open-etcd-exposed)'
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      request.?subResource.orValue('') != '' || (
      variables.specEtcd.?options == variables.oldSpecEtcd.?options || !has(variables.specEtcd.options) || variables.option_supported__unsupported == []
      )
    message: 'An option is refused: Quorate sets it, it can lose data, or it is not
      a supported etcd option. Use a name from docs/etcd/options.md. (option-supported)'
    messageExpression: |-
      variables.unchanged_spec_etcd ? '' :
      'The option %s %s (option-supported)'.format([variables.option_supported__firstUnsupported, variables.option_supported__isReserved
        ? 'is refused: Quorate sets it from the spec, or it can lose data. Remove it, and use the field of spec.etcd if there is one.'
        : 'is refused: etcd has no such option, or Quorate does not support it. Use a name from docs/etcd/options.md, without leading dashes and without experimental-.'])
    reason: Invalid
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      request.?subResource.orValue('') != '' || (
      variables.specEtcd.?options == variables.oldSpecEtcd.?options || !has(variables.specEtcd.options)
      || variables.option_value__hasValidIntegers && variables.option_value__hasValidDurations && variables.option_value__hasValidBooleans && variables.option_value__hasValidOthers
      )
    message: 'A value in spec.etcd.options is refused: it does not have the format
      of its option. Use plain integers for sizes and for heartbeat-interval and election-timeout
      (milliseconds), and durations such as 5s for other times. See docs/etcd/options.md.
      (option-value)'
    reason: Invalid
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      oldObject == null || (
      object.spec.?etcd.?peerPort.orValue(2380) == oldObject.spec.?etcd.?peerPort.orValue(2380) || !oldObject.?status.?clusterID.hasValue()
      )
    message: 'Changing peerPort is refused: it is part of the peer URL under which
      each member is registered. Instead, create a new Etcd with the new port that
      joins this cluster through bootstrapWithExistingCluster. (peer-address-immutable)'
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      oldObject == null || (
      !oldObject.spec.?etcd.?peerTLS.hasValue() || object.spec.?etcd.?peerTLS.hasValue() || !oldObject.?status.?clusterID.hasValue()
      // No member relies on the certificate yet, or peer-tls-kept decides.
      || has(oldObject.status.peerTLS) && oldObject.status.peerTLS in ['Disabled', 'Preparing']
      || (object.spec.?etcd.?tls.hasValue() ? !object.spec.etcd.tls.?peers.orValue(true) : object.spec.?etcd.?clientTLS.hasValue())
      || has(oldObject.status.trustedManagedCAs) && 'peer' in oldObject.status.trustedManagedCAs
      )
    message: 'Removing peerTLS is refused: Quorate would issue the peer certificate,
      but the running members do not trust its CA. Keep peerTLS. (peer-tls-issuer-immutable)'
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      oldObject == null || (
      // The new spec asks for it, or names no TLS. The old one did the same.
      object.spec.?etcd.?peerTLS.hasValue()
      || (object.spec.?etcd.?tls.hasValue() ? object.spec.etcd.tls.?peers.orValue(true) : !object.spec.?etcd.?clientTLS.hasValue())
      || !oldObject.spec.?etcd.?peerTLS.hasValue()
        && (oldObject.spec.?etcd.?tls.hasValue() ? !oldObject.spec.etcd.tls.?peers.orValue(true) : oldObject.spec.?etcd.?clientTLS.hasValue())
      || !oldObject.?status.?clusterID.hasValue()
      // The members do not use it. Earlier releases did not record that, and gave a spec that names no TLS none.
      || (has(oldObject.status.peerTLS) ? oldObject.status.peerTLS in ['Disabled', 'Preparing']
        : !oldObject.spec.?etcd.?peerTLS.hasValue() && !oldObject.spec.?etcd.?tls.hasValue())
      )
    message: 'Turning off TLS between members is refused: the members could not reach
      each other. Set peerTLS, or set tls without peers: false. To use clientTLS beside
      Quorate''s peer certificate, set tls.clients to false. (peer-tls-kept)'
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      request.?subResource.orValue('') != '' || (
      !object.spec.?etcd.?additionalAdvertisePeerURLs.hasValue()
      || oldObject.?spec.?etcd.?additionalAdvertisePeerURLs.hasValue()
      || (oldObject.?status.?clusterID.hasValue() && has(oldObject.status.peerTLS) ? oldObject.status.peerTLS == 'Enabled'
        : variables.peer_urls_after_tls__hasDefaultTLS || has(object.spec.etcd.tls) || has(object.spec.etcd.peerTLS) || has(object.spec.etcd.clientTLS))
      )
    message: 'Additional peer URLs are refused: the members do not use TLS between
      each other, so anybody who reaches those URLs could read and change all data.
      Set spec.etcd.tls or spec.etcd.peerTLS first, and wait until status.peerTLS
      is Enabled. (peer-urls-after-tls)'
    reason: Forbidden
  - expression: |-
      variables.spec == null || (
      !variables.spec.?etcd.?additionalAdvertisePeerURLs.hasValue()
      || ['0', '1', '2', '3', '4', '5', '6', '7', '8'].all(i, int(i) >= variables.spec.replicas
        || variables.spec.etcd.additionalAdvertisePeerURLs.exists_one(m, m.memberName.endsWith(i)))
      ) ? true : variables.spec == variables.oldSpec
    message: 'A member without an additional peer URL is refused: members outside
      this Kubernetes cluster could not reach it. Add one entry for each of spec.replicas,
      whose memberName is the name of the pod, such as orders-0 for the Etcd orders.
      (peer-urls-for-every-member)'
    reason: Invalid
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      request.?subResource.orValue('') != '' || (
      oldObject != null && object.spec.?etcd.?additionalAdvertisePeerURLs == oldObject.spec.?etcd.?additionalAdvertisePeerURLs
      || object.spec.?etcd.?additionalAdvertisePeerURLs.orValue([]).all(m, m.memberName.matches('^' + request.name + '-[0-8]$'))
      )
    message: 'This memberName is refused: the Etcd has no such member. Use the name
      of the pod, such as orders-0 for the Etcd orders. (peer-urls-name-members)'
    reason: Invalid
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      variables.specEtcd == null || (
      !has(variables.specEtcd.additionalAdvertisePeerURLs)
      || (has(variables.specEtcd.peerTLS) || (has(variables.specEtcd.tls) ? variables.specEtcd.tls.?peers.orValue(true) : !has(variables.specEtcd.clientTLS)))
        && variables.specEtcd.additionalAdvertisePeerURLs.all(m, m.urls.all(u, u.matches(r'^https://([a-z0-9-]+(\.[a-z0-9-]+)*|\[[0-9a-f:]+\]):[0-9]+$')))
      ) ? true : variables.specEtcd == variables.oldSpecEtcd
    message: 'These additional peer URLs are refused: without peer TLS, anybody who
      reaches them could read and change all data. Set spec.etcd.tls or spec.etcd.peerTLS,
      and write each URL as https://host:port in lower case. (peer-urls-need-tls)'
    reason: Invalid
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      request.operation != 'UPDATE' || request.?subResource.orValue('') != '' || (
      has(oldObject.metadata.deletionTimestamp) || !variables.peer_urls_still_needed__isShared || variables.peer_urls_still_needed__keepsField && variables.peer_urls_still_needed__keepsAdvertisedURLs
      )
    message: 'Removing this field, or a URL in status.additionalPeerURLs, is refused
      while the cluster also has members of others: they need the URLs to reach this
      Etcd''s members. Finish or cancel the move, and wait until condition ClusterShared
      is gone. Until then, you can add URLs. (peer-urls-still-needed)'
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      request.?subResource.orValue('') != '' || (
      variables.peers_authenticated__hasPeerTLS[0] || variables.peers_authenticated__mayBeOpen
      || oldObject != null && !variables.peers_authenticated__hasPeerTLS[1]
      || oldObject.?status.?peerTLS.hasValue() && oldObject.status.peerTLS in ['Disabled', 'Preparing']
      )
    message: 'These settings are refused: without TLS between members, any pod could
      read and overwrite every key through the peer port. Set spec.etcd.peerTLS, or
      spec.etcd.tls without peers: false. To accept that, set spec.etcd.insecure to
      true. (peers-authenticated)'
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      request.?subResource.orValue('') != '' || (
      variables.specEtcd.?clientPort == variables.oldSpecEtcd.?clientPort && variables.specEtcd.?peerPort == variables.oldSpecEtcd.?peerPort
      || [?variables.specEtcd.?clientPort].all(client, [?variables.specEtcd.?peerPort].all(peer, client != peer && !(8081 in [client, peer])))
      )
    message: 'These ports are refused: etcd could not listen on them. clientPort and
      peerPort must differ from each other, and from 8081, which the agent uses. (ports-distinct)'
    reason: Invalid
  - expression: |-
      request.?subResource.orValue('') != '' || (
      [?variables.spec.?etcd.?quota.or(variables.spec.?etcd.?quotaBackendBytes)].all(quota,
        quota in [?variables.oldSpec.?etcd.?quota.or(variables.oldSpec.?etcd.?quotaBackendBytes)]
          && !quantity(string(variables.spec.storage.size)).isLessThan(quantity(string(variables.oldSpec.storage.size)))
        || !quantity(string(quota)).isGreaterThan(quantity(string(variables.spec.storage.size))))
      )
    message: 'A quota larger than spec.storage.size is refused: the disks of all members
      would fill up at once, and the quorum would be lost without an alarm. Raise
      spec.storage.size to four times the quota, or lower the quota. (quota-fits-volume)'
    reason: Invalid
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      variables.specEtcd == null || (
      !has(variables.specEtcd.quota) || !has(variables.specEtcd.quotaBackendBytes)
        && !quantity(string(variables.specEtcd.quota)).isLessThan(quantity('64Mi'))
        && !quantity(string(variables.specEtcd.quota)).isGreaterThan(quantity('16Gi'))
      ) ? true : variables.specEtcd == variables.oldSpecEtcd
    message: 'This quota is refused: it must be between 64Mi and 16Gi, and cannot
      be set together with quotaBackendBytes. Set only quota, for example to 4Gi.
      (quota-in-range)'
    reason: Invalid
  - expression: |-
      variables.unchanged_spec_pod ? true :
      request.?subResource.orValue('') != '' || (
      ['resources', 'agentResources'].all(field, variables.specPod[?field] == variables.oldSpecPod[?field]
        || ['cpu', 'memory'].all(name, [?variables.specPod[?field].?requests[?name]].all(wanted, [?variables.specPod[?field].?limits[?name]].all(limit,
          !quantity(string(dyn(wanted))).isGreaterThan(quantity(string(dyn(limit))))))))
      )
    message: 'A resource request above its limit is refused: Kubernetes would not
      create the pods. Lower the request or raise the limit in resources or agentResources.
      (request-above-limit)'
    reason: Invalid
  - expression: |-
      variables.spec == null || (
      !variables.spec.?etcd.?restoreFrom.hasValue()
      || !has(variables.spec.etcd.bootstrapWithExistingCluster) && !variables.spec.?storage.?adoptClusterID.hasValue()
      ) ? true : variables.spec == variables.oldSpec
    message: 'Setting restoreFrom together with storage.adoptClusterID or bootstrapWithExistingCluster
      is refused: an Etcd can get its initial data from only one source. Set only
      one of these fields. (restore-from-alone)'
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      oldObject == null || (
      !object.spec.?etcd.?restoreFrom.hasValue()
      || oldObject.spec.?etcd.?restoreFrom.hasValue()
      || oldObject.?status.?clusterID.hasValue()
      || has(oldObject.status) && has(oldObject.status.lastErrors) && oldObject.status.lastErrors.exists(e, e.code == 'ERR_EARLIER_DATA')
      )
    message: 'Adding restoreFrom while the cluster is forming is refused: its members
      may already be starting without data. To restore now, delete this Etcd and create
      it with restoreFrom. For a later rebuild, add the field once status.clusterID
      is set. (restore-from-at-creation)'
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      variables.specEtcdRestoreFromObjectStore == null || (
      !has(variables.specEtcdRestoreFromObjectStore.provider) || variables.specEtcdRestoreFromObjectStore.provider != 'Azure' || has(variables.specEtcdRestoreFromObjectStore.endpoint)
      ) ? true : variables.specEtcdRestoreFromObjectStore == variables.oldSpecEtcdRestoreFromObjectStore
    message: 'An Azure object store without an endpoint is refused: the endpoint selects
      the storage account. Set spec.etcd.restoreFrom.objectStore.endpoint to https://ACCOUNT.blob.core.windows.net.
      (restore-from-azure-endpoint)'
    reason: Invalid
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      variables.specEtcdRestoreFrom == null || (
      has(variables.specEtcdRestoreFrom.target)
        ? !has(variables.specEtcdRestoreFrom.snapshot) && [has(variables.specEtcdRestoreFrom.target.time), has(variables.specEtcdRestoreFrom.target.revision), has(variables.specEtcdRestoreFrom.target.latest) && variables.specEtcdRestoreFrom.target.latest].exists_one(set, set)
        : has(variables.specEtcdRestoreFrom.snapshot)
      ) ? true : variables.specEtcdRestoreFrom == variables.oldSpecEtcdRestoreFrom
    message: 'This restore is refused: spec.etcd.restoreFrom must select exactly one
      state. Set either snapshot, or target with one of time, revision and latest.
      To start from a certain snapshot, set target.baseSnapshot. (restore-from-source)'
    reason: Invalid
  - expression: |-
      variables.unchanged_spec_replicas ? true :
      oldObject == null || (
      // Refuse fewer replicas, other than 0,
      !(object.spec.replicas > 0 && object.spec.replicas < oldObject.spec.replicas
        // while members join or bootstrap members are being removed,
        && has(oldObject.status) && has(oldObject.status.conditions)
        && oldObject.status.conditions.exists(c, c.type == 'ScaleOperationInProgress'
          && c.status == 'True' && c.reason in ['ScalingOut', 'BootstrapMembersRemoval'])
        // unless that cancels a stalled scale-out.
        && !(has(oldObject.status.scaleOperation)
          && oldObject.status.scaleOperation.type == 'ScalingOut'
          && (oldObject.status.scaleOperation.from == 0 || oldObject.status.scaleOperation.from == object.spec.replicas)
          && oldObject.status.conditions.exists(c, c.type == 'Stalled' && c.status == 'True')))
      )
    message: Scaling in is refused while members are joining or bootstrap members
      are being removed. Wait until condition ScaleOperationInProgress is False, then
      scale in again. (scale-in-blocked)
    messageExpression: |-
      variables.unchanged_spec_replicas ? '' :
      'Scaling in from %d to %d replicas is refused: %s is in progress. Wait until condition ScaleOperationInProgress is False, then scale in again%s. (scale-in-blocked)'.format([
        oldObject.spec.replicas, object.spec.replicas,
        oldObject.status.conditions.filter(c, c.type == 'ScaleOperationInProgress')[0].reason,
        !has(oldObject.status.scaleOperation) || oldObject.status.scaleOperation.type != 'ScalingOut' ? ''
        : oldObject.status.scaleOperation.from == 0 ? '. If the creation or join is Stalled, you can scale in to any size above 0'
        : '. If the scale-out is Stalled, you can cancel it by scaling back to exactly %d'.format([oldObject.status.scaleOperation.from])])
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_replicas ? true :
      oldObject == null || (
      !(oldObject.spec.replicas > 0 && object.spec.replicas > oldObject.spec.replicas
        && has(oldObject.status) && has(oldObject.status.conditions)
        && oldObject.status.conditions.exists(c, c.type == 'ScaleOperationInProgress'
          && c.status == 'True' && c.reason in ['ScalingIn', 'BootstrapMembersRemoval']))
      )
    message: Scaling out is refused while members are being removed. Wait until condition
      ScaleOperationInProgress is False, then scale out again. (scale-out-blocked)
    messageExpression: |-
      variables.unchanged_spec_replicas ? '' :
      'Scaling out from %d to %d replicas is refused: %s is in progress. Wait until condition ScaleOperationInProgress is False, then scale out again. (scale-out-blocked)'.format([
        oldObject.spec.replicas, object.spec.replicas,
        oldObject.status.conditions.filter(c, c.type == 'ScaleOperationInProgress')[0].reason])
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_replicas ? true :
      oldObject == null || (
      !(object.spec.replicas == 0 && oldObject.spec.replicas > 0 && has(oldObject.status)
        && (has(oldObject.status.bootstrapWithExistingClusterMembers) && oldObject.status.bootstrapWithExistingClusterMembers.size() > 0
          || has(oldObject.status.conditions) && oldObject.status.conditions.exists(c, c.type == 'ClusterShared' && c.status == 'True')))
      )
    message: 'Scaling to 0 is refused while the cluster also has members of others:
      stopping the members of this Etcd could cause the shared cluster to lose quorum.
      Finish or cancel the migration, wait until condition ClusterShared is gone,
      then scale to 0. (shared-not-to-zero)'
    messageExpression: |-
      variables.unchanged_spec_replicas ? '' :
      // Without bootstrap members, the others have joined this Etcd.
      !(has(oldObject.status.bootstrapWithExistingClusterMembers) && oldObject.status.bootstrapWithExistingClusterMembers.size() > 0)
      ? 'Scaling to 0 is refused while the cluster also has members of others: stopping the members of this Etcd could cause the shared cluster to lose quorum. Finish or cancel the migration, wait until condition ClusterShared is gone, then scale to 0. (shared-not-to-zero)'
      : 'Scaling from %d to 0 is refused while the cluster still has bootstrap members (%d, including %s): stopping the members of this Etcd could cause the shared cluster to lose quorum. %s, then scale to 0%s. (shared-not-to-zero)'.format([
        oldObject.spec.replicas,
        oldObject.status.bootstrapWithExistingClusterMembers.size(), oldObject.status.bootstrapWithExistingClusterMembers[0].name,
        // The next step depends on whether the field is still set, and whether the Etcd is scaling.
        !(has(oldObject.spec.etcd) && has(oldObject.spec.etcd.bootstrapWithExistingCluster))
        ? 'bootstrapWithExistingCluster is already unset: wait until the bootstrap members are removed and condition ScaleOperationInProgress is False'
        : has(oldObject.status.conditions) && oldObject.status.conditions.exists(c, c.type == 'ScaleOperationInProgress'
            && c.status == 'True' && c.reason in ['ScalingIn', 'ScalingOut'])
        ? 'Wait until condition ScaleOperationInProgress is False, unset bootstrapWithExistingCluster, wait again'
        : 'Unset bootstrapWithExistingCluster, wait until condition ScaleOperationInProgress is False',
        // A scale-out from 0 is the join.
        has(oldObject.status.scaleOperation) && oldObject.status.scaleOperation.type == 'ScalingOut' && oldObject.status.scaleOperation.from == 0
        ? '. If the join is Stalled, you can reduce spec.replicas (but not to 0) or delete this Etcd' : ''])
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_storage && variables.unchanged_spec_etcd ? true :
      request.operation != 'UPDATE' || request.?subResource.orValue('') != '' || (
      object.spec.?storage.?onResize != optional.of('Replace')
      || !oldObject.?status.?space.?volume.hasValue() || !has(oldObject.status.space.quota)
      || !variables.smaller_storage_fits__shrinksVolumes
      || variables.smaller_storage_fits__quotaFitsVolume && variables.smaller_storage_fits__databaseFitsQuota
      )
    message: 'Reducing storage.size is refused: the database and its quota would not
      fit. The quota can be at most 40% of the new size, and the database at most
      90% of the quota. status.space has both. Lower spec.etcd.quota in the same change,
      or choose a larger size. (smaller-storage-fits)'
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      oldObject == null || (
      // Refuse if the Etcd is hibernated,
      !(oldObject.spec.replicas == 0
        // and a member that the status records is in the old list,
        && has(oldObject.status) && has(oldObject.status.bootstrapWithExistingClusterMembers)
        && has(oldObject.spec.etcd) && has(oldObject.spec.etcd.bootstrapWithExistingCluster)
        && oldObject.status.bootstrapWithExistingClusterMembers.exists(j,
          oldObject.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == j.name)
          // but not in the new list.
          && !(has(object.spec.etcd) && has(object.spec.etcd.bootstrapWithExistingCluster)
            && object.spec.etcd.bootstrapWithExistingCluster.members.exists(m, m.name == j.name))))
      )
    message: 'Removing bootstrap members is refused while this Etcd is hibernated:
      it has no running member to keep the data. Set spec.replicas above 0, wait until
      condition Ready is True, then remove them again. (sources-stay-while-asleep)'
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_storage && variables.unchanged_spec_replicas ? true :
      oldObject == null || (
      object.spec.?storage.?onResize.hasValue() && object.spec.storage.onResize == 'Replace' && object.spec.replicas >= 3
      || [?object.spec.?storage.?size].all(size, [?oldObject.?status.?space.?volume].all(volume, [?oldObject.spec.?storage.?size].all(before,
        !quantity(string(size)).isLessThan(quantity(string(volume))) || !quantity(string(size)).isLessThan(quantity(string(before))))))
      )
    message: 'Reducing storage.size is refused: PVCs cannot shrink. To give the members
      smaller volumes one at a time, set storage.onResize to Replace, which needs
      at least three members. (storage-not-smaller)'
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_storage ? true :
      request.?subResource.orValue('') != '' || (
      [?variables.specStorage.?size].all(size, size in [?variables.oldSpecStorage.?size] || !quantity(string(size)).isLessThan(quantity('128Mi')))
      )
    message: 'A storage.size below 128Mi is refused: etcd needs that much for an empty
      write-ahead log. Check the unit, and use at least 1Gi. (storage-too-small)'
    reason: Invalid
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      variables.specEtcdTls == null || (
      !has(variables.specEtcdTls.ipAddresses) || variables.specEtcdTls.ipAddresses.all(a, isIP(a))
      ) ? true : variables.specEtcdTls == variables.oldSpecEtcdTls
    message: 'An entry of ipAddresses is refused: it is not an IP address. Write addresses
      such as 192.0.2.10, without a port or a prefix length, and list host names in
      dnsNames. (tls-ip-addresses)'
    reason: Invalid
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      variables.specEtcd == null || (
      !(has(variables.specEtcd.tls) && variables.specEtcd.tls.?clients.orValue(true) && has(variables.specEtcd.clientTLS))
      ) ? true : variables.specEtcd == variables.oldSpecEtcd
    message: 'Setting both tls and clientTLS is refused: the client port has one certificate.
      Use tls to let Quorate issue it, or clientTLS for your own. To let Quorate issue
      only the peer certificate, set tls.clients to false. (tls-or-client-tls)'
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      variables.specEtcd == null || (
      !variables.specEtcd.?auth.?users.hasValue() || variables.specEtcd.auth.users.all(u, u.login == 'Password')
      || (has(variables.specEtcd.clientTLS) || (has(variables.specEtcd.tls) ? variables.specEtcd.tls.?clients.orValue(true) : !has(variables.specEtcd.peerTLS)))
        && (!has(variables.specEtcd.clientCertificates) || variables.specEtcd.clientCertificates != 'Ignored')
      ) ? true : variables.specEtcd == variables.oldSpecEtcd
    message: 'A user with login Certificate is refused: this Etcd verifies no client
      certificates, so the user could not log in. Set login to Password, or set tls
      and leave clientCertificates at Required. (user-needs-certificates)'
    reason: Invalid
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      variables.specEtcdAuth == null || (
      !has(variables.specEtcdAuth.users) || variables.specEtcdAuth.users.all(u, u.name != 'root')
      ) ? true : variables.specEtcdAuth == variables.oldSpecEtcdAuth
    message: 'A user named root is refused: Quorate manages root through rootPasswordSecretRef.
      Choose another name. (user-not-root)'
    reason: Invalid
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      variables.specEtcdAuth == null || (
      !has(variables.specEtcdAuth.users) || variables.specEtcdAuth.users.all(u, variables.specEtcdAuth.users.exists_one(other, other.name == u.name)
        && u.keys.all(k, u.keys.exists_one(other, other.prefix == k.prefix)))
      ) ? true : variables.specEtcdAuth == variables.oldSpecEtcdAuth
    message: 'This list of users is refused: it has a name twice, or a user has a
      prefix twice. Merge the entries. (users-unique)'
    reason: Invalid
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      oldObject == null || (
      // Allow it if the version, or else the image, stays the same,
      [?object.spec.?etcd.?version.or(object.spec.?etcd.?image)].all(asked,
        asked in [?oldObject.spec.?etcd.?version.or(oldObject.spec.?etcd.?image)]
        // or no member is known,
        || !oldObject.?status.?members.hasValue()
        // or no member is too old for the requested minor version.
        || !oldObject.status.members.exists(m, has(m.version)
          && (asked.matches('^v?3[.]6[.]|:v?3[.]6') && m.version.matches('^3[.]5[.](1?[0-9]|2[0-5])$')
            || asked.matches('^v?3[.]7[.]|:v?3[.]7') && m.version.matches('^3[.]6[.]([0-9]|10)$'))))
      )
    message: 'Upgrading to this minor version of etcd is refused: every member must
      run 3.5.26 or a later 3.5 before 3.6, and 3.6.11 or a later 3.6 before 3.7.
      Upgrade to that patch version first. (version-below-floor)'
    messageExpression: |-
      variables.unchanged_spec_etcd ? '' :
      // Take the version from the field or from the tag.
      [?object.spec.?etcd.?version.or(object.spec.?etcd.?image)].map(asked, asked.find('^v?3[.][0-9.]+$|:v?3[.][0-9]+([.][0-9]+)?').find('3.*'))
        .map(asked, 'Upgrading to etcd %s is refused: a member runs %s, and upgrading from that version is not safe. Upgrade to %s first, and continue once condition Ready is True. (version-below-floor)'.format(
          // Name the first member that is too old.
          asked.startsWith('3.6')
          ? [asked, oldObject.status.members.filter(m, has(m.version) && m.version.matches('^3[.]5[.](1?[0-9]|2[0-5])$'))[0].version, '3.5.26 or a later 3.5']
          : [asked, oldObject.status.members.filter(m, has(m.version) && m.version.matches('^3[.]6[.]([0-9]|10)$'))[0].version, '3.6.11 or a later 3.6']))[0]
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      oldObject == null || (
      [?object.spec.?etcd.?version.or(object.spec.?etcd.?image)].all(asked,
        asked in [?oldObject.spec.?etcd.?version.or(oldObject.spec.?etcd.?image)]
        || !oldObject.?status.?clusterVersion.hasValue()
        || asked.findAll('^v?3[.][0-9]+[.][0-9]+$|:v?3[.][0-9]{1,3}').all(release,
          int(release.split('.')[1]) >= int(oldObject.status.clusterVersion.split('.')[1]) - 1))
      )
    message: 'Downgrading etcd by more than one minor version is refused: etcd supports
      only one at a time. First downgrade to the minor version just below status.clusterVersion.
      (version-goes-back)'
    messageExpression: |-
      variables.unchanged_spec_etcd ? '' :
      'Downgrading to etcd %s is refused: the cluster version is %s, and etcd can be downgraded by only one minor version at a time. Downgrade to 3.%d first. (version-goes-back)'.format([
        [?object.spec.?etcd.?version.or(object.spec.?etcd.?image)].map(asked, asked.find('^v?3[.][0-9.]+$|:v?3[.][0-9]+([.][0-9]+)?').find('3.*'))[0],
        oldObject.status.clusterVersion.find('^3[.][0-9]+'), int(oldObject.status.clusterVersion.split('.')[1]) - 1])
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      oldObject == null || (
      // Only a spec with both fields is judged.
      !object.spec.?etcd.?image.hasValue() || !has(object.spec.etcd.version)
      // If the image stays, the version must stay too, or be that of a member, if any reports one.
      || (object.spec.etcd.image in [?oldObject.spec.?etcd.?image]
        ? object.spec.etcd.version in [?oldObject.spec.?etcd.?version]
          || !has(oldObject.status) || !has(oldObject.status.members)
          || !oldObject.status.members.exists(m, has(m.version))
          || oldObject.status.members.exists(m, object.spec.etcd.version.find('3.*') in [?m.?version])
        // A new image must have this version in its tag, or none.
        : object.spec.etcd.image.find(':v?3[.][0-9]+[.][0-9]+').find('3.*') in ['', object.spec.etcd.version.find('3.*')])
      )
    message: 'This version is refused: spec.etcd.image takes precedence and contains
      a different etcd version. Set spec.etcd.version to the version in the image,
      or remove it. (version-matches-image)'
    messageExpression: |-
      variables.unchanged_spec_etcd ? '' :
      'Version %s is refused: spec.etcd.image takes precedence and contains etcd %s. Set spec.etcd.version to %s, or remove it. To run a different version, change the image. (version-matches-image)'.format([
        object.spec.etcd.version,
        // The version in the image, as a member or the tag reports it.
        object.spec.etcd.image in [?oldObject.spec.?etcd.?image] ? oldObject.status.members.filter(m, has(m.version))[0].version
        : object.spec.etcd.image.find(':v?3[.][0-9]+[.][0-9]+').find('3.*'),
        // The same again.
        object.spec.etcd.image in [?oldObject.spec.?etcd.?image] ? oldObject.status.members.filter(m, has(m.version))[0].version
        : object.spec.etcd.image.find(':v?3[.][0-9]+[.][0-9]+').find('3.*')])
    reason: Invalid
  - expression: |-
      variables.unchanged_spec_etcd ? true :
      oldObject == null || (
      [?object.spec.?etcd.?version.or(object.spec.?etcd.?image)].all(asked,
        asked in [?oldObject.spec.?etcd.?version.or(oldObject.spec.?etcd.?image)]
        || !oldObject.?status.?clusterVersion.hasValue()
        || asked.findAll('^v?3[.][0-9]+[.][0-9]+$|:v?3[.][0-9]{1,3}').all(release,
          int(release.split('.')[1]) <= int(oldObject.status.clusterVersion.split('.')[1]) + 1))
      )
    message: 'Skipping a minor version of etcd is refused: etcd can be upgraded by
      only one minor version at a time. First upgrade to the minor version just above
      status.clusterVersion. (version-skips-a-minor)'
    messageExpression: |-
      variables.unchanged_spec_etcd ? '' :
      'Upgrading from etcd %s to %s is refused: etcd can be upgraded by only one minor version at a time. Upgrade to %s first, and continue once condition Ready is True and status.clusterVersion is up to date. (version-skips-a-minor)'.format([
        // The current minor version, and the requested version.
        oldObject.status.clusterVersion.find('^3[.][0-9]+'),
        [?object.spec.?etcd.?version.or(object.spec.?etcd.?image)].map(asked, asked.find('^v?3[.][0-9.]+$|:v?3[.][0-9]+([.][0-9]+)?').find('3.*'))[0],
        // The next step, which version-below-floor must allow too.
        has(oldObject.status.members) && oldObject.status.members.exists(m, has(m.version) && m.version.matches('^3[.]5[.](1?[0-9]|2[0-5])$')) ? '3.5.26 or a later 3.5'
        : oldObject.status.clusterVersion.startsWith('3.5.') ? '3.6.11 or a later 3.6'
        : '3.%d.0 or later'.format([int(oldObject.status.clusterVersion.split('.')[1]) + 1])])
    reason: Forbidden
  - expression: |-
      variables.unchanged_spec_replicas ? true :
      oldObject == null || (
      !(oldObject.spec.replicas == 0 && object.spec.replicas > 0
        && has(oldObject.status) && has(oldObject.status.hibernatedReplicas)
        && oldObject.status.hibernatedReplicas != object.spec.replicas)
      )
    message: 'Resuming with a different number of replicas is refused: the members
      and PVCs from before hibernation must start first. Set spec.replicas to status.hibernatedReplicas,
      then scale. (wake-at-recorded-size)'
    messageExpression: |-
      variables.unchanged_spec_replicas ? '' :
      'Resuming with %d replicas is refused: the cluster was hibernated with %d members. Set spec.replicas to %d, wait until condition Ready is True, then scale. (wake-at-recorded-size)'.format([
        object.spec.replicas, oldObject.status.hibernatedReplicas, oldObject.status.hibernatedReplicas])
    reason: Forbidden
  variables:
  - expression: object.?spec.orValue(null)
    name: spec
  - expression: oldObject.?spec.orValue(null)
    name: oldSpec
  - expression: object != null && oldObject != null && object.?spec.?storage == oldObject.?spec.?storage
    name: unchanged_spec_storage
  - expression: object != null && oldObject != null && object.?spec.?etcd == oldObject.?spec.?etcd
    name: unchanged_spec_etcd
  - expression: object.?spec.?etcd.orValue(null)
    name: specEtcd
  - expression: oldObject.?spec.?etcd.orValue(null)
    name: oldSpecEtcd
  - expression: object.?spec.?etcd.?bootstrapWithExistingCluster.orValue(null)
    name: specEtcdBootstrapWithExistingCluster
  - expression: oldObject.?spec.?etcd.?bootstrapWithExistingCluster.orValue(null)
    name: oldSpecEtcdBootstrapWithExistingCluster
  - expression: |-
      oldObject.?status.?peerTLS.hasValue() ? oldObject.status.peerTLS in ['Switching', 'Enabled']
      : !oldObject.?status.?clusterID.hasValue() && !object.spec.?etcd.?insecure.orValue(false)
    name: clients_authenticated__hasDefaultTLS
  - expression: '[object.spec.?etcd.orValue({}), oldObject == null ? object.spec.?etcd.orValue({})
      : oldObject.spec.?etcd.orValue({})]'
    name: clients_authenticated__specs
  - expression: |-
      variables.clients_authenticated__specs.map(c, {
        'issuesClientTLS':
          has(c.tls) ? bool(c.tls.?clients.orValue(true)) : !has(c.clientTLS) && !has(c.peerTLS) && variables.clients_authenticated__hasDefaultTLS,
        'hasOwnClientTLS': has(c.clientTLS),
        'ignoresCertificates': c.?clientCertificates == optional.of('Ignored'),
        'hasAuth': has(c.auth) && !c.auth.?disabled.orValue(false)
      })
    name: clients_authenticated__protocols
  - expression: variables.clients_authenticated__protocols.map(p, (p.issuesClientTLS
      || p.hasOwnClientTLS) && !p.ignoresCertificates)
    name: clients_authenticated__verifiesCertificates
  - expression: '[0, 1].map(i, !variables.clients_authenticated__verifiesCertificates[i]
      && !variables.clients_authenticated__protocols[i].hasAuth)'
    name: clients_authenticated__admitsAnyClient
  - expression: |-
      object.spec.?etcd.?insecure.orValue(false) || oldObject == null && (
        object.spec.?storage.?adoptClusterID.hasValue() || object.spec.?etcd.?bootstrapWithExistingCluster.hasValue()
        || object.spec.?etcd.?restoreFrom.hasValue() || object.metadata.?labels[?'velero.io/restore-name'].hasValue())
    name: clients_authenticated__mayBeOpen
  - expression: |-
      oldObject.?status.?peerTLS.hasValue() ? oldObject.status.peerTLS in ['Switching', 'Enabled']
      : !oldObject.?status.?clusterID.hasValue() && !object.spec.?etcd.?insecure.orValue(false)
    name: clients_switch_on_purpose__hasDefaultTLS
  - expression: '[object.spec.?etcd.orValue({}), oldObject == null ? object.spec.?etcd.orValue({})
      : oldObject.spec.?etcd.orValue({})]'
    name: clients_switch_on_purpose__specs
  - expression: |-
      variables.clients_switch_on_purpose__specs.map(c, {
        'issuesClientTLS':
          has(c.tls) ? bool(c.tls.?clients.orValue(true)) : !has(c.clientTLS) && !has(c.peerTLS) && variables.clients_switch_on_purpose__hasDefaultTLS,
        'hasOwnClientTLS': has(c.clientTLS),
        'ignoresCertificates': c.?clientCertificates == optional.of('Ignored'),
        'hasAuth': has(c.auth) && !c.auth.?disabled.orValue(false)
      })
    name: clients_switch_on_purpose__protocols
  - expression: object.?spec.?etcd.?autoCompaction.orValue(null)
    name: specEtcdAutoCompaction
  - expression: oldObject.?spec.?etcd.?autoCompaction.orValue(null)
    name: oldSpecEtcdAutoCompaction
  - expression: |-
      oldObject.?status.?peerTLS.hasValue() ? oldObject.status.peerTLS in ['Switching', 'Enabled']
      : !oldObject.?status.?clusterID.hasValue() && !object.spec.?etcd.?insecure.orValue(false)
    name: logins_need_client_tls__hasDefaultTLS
  - expression: object != null && oldObject != null && object.?spec.?pod == oldObject.?spec.?pod
    name: unchanged_spec_pod
  - expression: object.?spec.?pod.orValue(null)
    name: specPod
  - expression: oldObject.?spec.?pod.orValue(null)
    name: oldSpecPod
  - expression: object != null && oldObject != null && object.?spec.?replicas == oldObject.?spec.?replicas
    name: unchanged_spec_replicas
  - expression: object != null && oldObject != null && object.?spec.?networkPolicy
      == oldObject.?spec.?networkPolicy
    name: unchanged_spec_networkPolicy
  - expression: object != null && oldObject != null && object.?spec.?service == oldObject.?spec.?service
    name: unchanged_spec_service
  - expression: |-
      oldObject.?status.?peerTLS.hasValue() ? oldObject.status.peerTLS in ['Switching', 'Enabled']
      : !oldObject.?status.?clusterID.hasValue() && !object.spec.?etcd.?insecure.orValue(false)
    name: open_etcd_exposed__hasDefaultTLS
  - expression: '[object.spec.?etcd.orValue({}), oldObject == null ? object.spec.?etcd.orValue({})
      : oldObject.spec.?etcd.orValue({})]'
    name: open_etcd_exposed__specs
  - expression: 'variables.open_etcd_exposed__specs.map(c, has(c.peerTLS) || (has(c.tls)
      ? c.tls.?peers.orValue(true) : !has(c.clientTLS) && variables.open_etcd_exposed__hasDefaultTLS))'
    name: open_etcd_exposed__hasPeerTLS
  - expression: |-
      variables.open_etcd_exposed__specs.map(c, {
        'issuesClientTLS':
          has(c.tls) ? bool(c.tls.?clients.orValue(true)) : !has(c.clientTLS) && !has(c.peerTLS) && variables.open_etcd_exposed__hasDefaultTLS,
        'hasOwnClientTLS': has(c.clientTLS),
        'ignoresCertificates': c.?clientCertificates == optional.of('Ignored'),
        'hasAuth': has(c.auth) && !c.auth.?disabled.orValue(false)
      })
    name: open_etcd_exposed__protocols
  - expression: variables.open_etcd_exposed__protocols.map(p, (p.issuesClientTLS ||
      p.hasOwnClientTLS) && !p.ignoresCertificates)
    name: open_etcd_exposed__verifiesCertificates
  - expression: '[0, 1].map(i, !variables.open_etcd_exposed__verifiesCertificates[i]
      && !variables.open_etcd_exposed__protocols[i].hasAuth)'
    name: open_etcd_exposed__admitsAnyClient
  - expression: |-
      object.spec.?etcd.?insecure.orValue(false) || oldObject == null && (
        object.spec.?storage.?adoptClusterID.hasValue() || object.spec.?etcd.?bootstrapWithExistingCluster.hasValue()
        || object.spec.?etcd.?restoreFrom.hasValue() || object.metadata.?labels[?'velero.io/restore-name'].hasValue())
    name: open_etcd_exposed__mayBeOpen
  - expression: |-
      object.spec.?service.?type.orValue('ClusterIP') != 'ClusterIP' && object.spec.?service.?type != oldObject.spec.?service.?type
      || object.spec.?service.?type == optional.of('LoadBalancer') && size(object.spec.service.?loadBalancerSourceRanges.orValue([])) == 0
        && size(oldObject.spec.?service.?loadBalancerSourceRanges.orValue([])) > 0
    name: open_etcd_exposed__exposesService
  - expression: variables.open_etcd_exposed__admitsAnyClient[1]
    name: open_etcd_exposed__hasOpenClientPort
  - expression: variables.open_etcd_exposed__hasPeerTLS[1] && oldObject.?status.?peerTLS.orValue('Enabled')
      == 'Enabled'
    name: open_etcd_exposed__hasClosedPeerPort
  - expression: |-
      ['backend-batch-limit', 'bcrypt-cost', 'compaction-batch-limit', 'election-timeout', 'heartbeat-interval', 'max-concurrent-streams',
        'max-request-bytes', 'max-txn-ops', 'snapshot-count']
    name: option_supported__integerOptions
  - expression: |-
      ['backend-batch-interval', 'compaction-sleep-interval', 'grpc-keepalive-interval', 'grpc-keepalive-min-time',
        'grpc-keepalive-timeout', 'warning-apply-duration', 'watch-progress-notify-interval']
    name: option_supported__durationOptions
  - expression: |-
      ['enable-grpc-gateway', 'enable-pprof', 'initial-election-tick-advance', 'backend-bbolt-freelist-type', 'cipher-suites',
        'log-level', 'metrics', 'tls-min-version']
    name: option_supported__otherOptions
  - expression: variables.specEtcd.options.filter(name, !(name in variables.option_supported__integerOptions
      + variables.option_supported__durationOptions + variables.option_supported__otherOptions))
    name: option_supported__unsupported
  - expression: variables.option_supported__unsupported.filter(a, variables.option_supported__unsupported.all(b,
      a <= b))[0]
    name: option_supported__firstUnsupported
  - expression: |-
      variables.option_supported__firstUnsupported.matches(
        '^(name|data-dir|wal-dir|config-file|quota-backend-bytes|max-(wals|snapshots|learners)|force-new-cluster|unsafe-no-fsync|strict-reconfig-check|pre-vote|feature-gates|(experimental-)?bootstrap-defrag-.*|(listen|advertise|initial-advertise|initial-cluster|discovery|auto-compaction|auth-token|peer|client)(-.*)?|(cert|key|trusted-ca)-file|auto-tls)$')
    name: option_supported__isReserved
  - expression: |-
      ['backend-batch-limit', 'bcrypt-cost', 'compaction-batch-limit', 'election-timeout', 'heartbeat-interval', 'max-concurrent-streams',
        'max-request-bytes', 'max-txn-ops', 'snapshot-count']
      .all(name, !(name in variables.specEtcd.options) || string(variables.specEtcd.options[name]).matches('^[0-9]+$'))
    name: option_value__hasValidIntegers
  - expression: |-
      ['backend-batch-interval', 'compaction-sleep-interval', 'grpc-keepalive-interval', 'grpc-keepalive-min-time',
        'grpc-keepalive-timeout', 'warning-apply-duration', 'watch-progress-notify-interval']
      .all(name, !(name in variables.specEtcd.options) || string(variables.specEtcd.options[name]).matches('^([0-9.]+(ms|s|m|h))+$'))
    name: option_value__hasValidDurations
  - expression: |-
      ['enable-grpc-gateway', 'enable-pprof', 'initial-election-tick-advance']
      .all(name, !(name in variables.specEtcd.options) || string(variables.specEtcd.options[name]).matches('^(true|false)$'))
    name: option_value__hasValidBooleans
  - expression: |-
      {
        'backend-bbolt-freelist-type': '^(array|map)$',
        'cipher-suites': '^[A-Z0-9_, ]+$',
        'log-level': '^(debug|info|warn|error)$',
        'metrics': '^(basic|extensive)$',
        'tls-min-version': '^TLS1[.][23]$'
      }
    name: option_value__otherFormats
  - expression: variables.option_value__otherFormats.all(name, !(name in variables.specEtcd.options)
      || string(variables.specEtcd.options[name]).matches(variables.option_value__otherFormats[name]))
    name: option_value__hasValidOthers
  - expression: |-
      oldObject.?status.?peerTLS.hasValue() ? oldObject.status.peerTLS in ['Switching', 'Enabled']
      : !oldObject.?status.?clusterID.hasValue() && !object.spec.?etcd.?insecure.orValue(false)
    name: peer_urls_after_tls__hasDefaultTLS
  - expression: oldObject.?status.?conditions.orValue([]).exists(c, c.type == 'ClusterShared'
      && c.status == 'True')
    name: peer_urls_still_needed__isShared
  - expression: oldObject.spec.?etcd.?additionalAdvertisePeerURLs.orValue([])
    name: peer_urls_still_needed__before
  - expression: variables.peer_urls_still_needed__before == [] || object.spec.?etcd.?additionalAdvertisePeerURLs.hasValue()
    name: peer_urls_still_needed__keepsField
  - expression: |-
      variables.peer_urls_still_needed__before.all(m, m.urls.all(u,
        !oldObject.status.?additionalPeerURLs.orValue([]).exists(a, a.memberName == m.memberName && u in a.urls)
        || object.spec.?etcd.?additionalAdvertisePeerURLs.orValue([]).exists(n, n.memberName == m.memberName && u in n.urls)))
    name: peer_urls_still_needed__keepsAdvertisedURLs
  - expression: |-
      oldObject.?status.?peerTLS.hasValue() ? oldObject.status.peerTLS in ['Switching', 'Enabled']
      : !oldObject.?status.?clusterID.hasValue() && !object.spec.?etcd.?insecure.orValue(false)
    name: peers_authenticated__hasDefaultTLS
  - expression: '[object.spec.?etcd.orValue({}), oldObject == null ? object.spec.?etcd.orValue({})
      : oldObject.spec.?etcd.orValue({})]'
    name: peers_authenticated__specs
  - expression: 'variables.peers_authenticated__specs.map(c, has(c.peerTLS) || (has(c.tls)
      ? c.tls.?peers.orValue(true) : !has(c.clientTLS) && variables.peers_authenticated__hasDefaultTLS))'
    name: peers_authenticated__hasPeerTLS
  - expression: |-
      object.spec.?etcd.?insecure.orValue(false) || oldObject == null && (
        object.spec.?storage.?adoptClusterID.hasValue() || object.spec.?etcd.?bootstrapWithExistingCluster.hasValue()
        || object.spec.?etcd.?restoreFrom.hasValue() || object.metadata.?labels[?'velero.io/restore-name'].hasValue())
    name: peers_authenticated__mayBeOpen
  - expression: object.?spec.?etcd.?restoreFrom.?objectStore.orValue(null)
    name: specEtcdRestoreFromObjectStore
  - expression: oldObject.?spec.?etcd.?restoreFrom.?objectStore.orValue(null)
    name: oldSpecEtcdRestoreFromObjectStore
  - expression: object.?spec.?etcd.?restoreFrom.orValue(null)
    name: specEtcdRestoreFrom
  - expression: oldObject.?spec.?etcd.?restoreFrom.orValue(null)
    name: oldSpecEtcdRestoreFrom
  - expression: quantity(string(object.spec.storage.size)).asApproximateFloat()
    name: smaller_storage_fits__size
  - expression: |-
      quantity(string(object.spec.?etcd.?quota.or(object.spec.?etcd.?quotaBackendBytes).orValue(oldObject.status.space.quota)))
        .asApproximateFloat()
    name: smaller_storage_fits__quota
  - expression: |-
      variables.smaller_storage_fits__size < quantity(string(oldObject.spec.storage.size)).asApproximateFloat()
      && variables.smaller_storage_fits__size < quantity(string(oldObject.status.space.volume)).asApproximateFloat()
    name: smaller_storage_fits__shrinksVolumes
  - expression: variables.smaller_storage_fits__quota * 2.5 <= variables.smaller_storage_fits__size
    name: smaller_storage_fits__quotaFitsVolume
  - expression: '[?oldObject.status.space.?size].all(database, quantity(string(database)).asApproximateFloat()
      <= variables.smaller_storage_fits__quota * 0.9)'
    name: smaller_storage_fits__databaseFitsQuota
  - expression: object.?spec.?storage.orValue(null)
    name: specStorage
  - expression: oldObject.?spec.?storage.orValue(null)
    name: oldSpecStorage
  - expression: object.?spec.?etcd.?tls.orValue(null)
    name: specEtcdTls
  - expression: oldObject.?spec.?etcd.?tls.orValue(null)
    name: oldSpecEtcdTls
  - expression: object.?spec.?etcd.?auth.orValue(null)
    name: specEtcdAuth
  - expression: oldObject.?spec.?etcd.?auth.orValue(null)
    name: oldSpecEtcdAuth
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-etcds
spec:
  policyName: quorate-etcds
  validationActions:
  - Deny
