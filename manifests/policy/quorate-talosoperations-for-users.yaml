# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-talosoperations-for-users
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: request.userInfo.username != 'system:serviceaccount:quorate-system:quorate-controller'
    name: not-the-controller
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
      - talosoperations
      scope: '*'
  validations:
  - expression: |-
      request.operation != 'UPDATE' || (
      !(oldObject.metadata.?finalizers.orValue([]).exists(f, f == 'quorate.dev/etcd-restore')
        && !object.metadata.?finalizers.orValue([]).exists(f, f == 'quorate.dev/etcd-restore')
        && oldObject.?status.?etcdRestore.?step.optMap(s, s in ['Wiping', 'Recovering']).orValue(false))
      )
    message: 'Removing the finalizer quorate.dev/etcd-restore is refused while the
      restore is in step Wiping or Recovering: the cluster has no working etcd until
      the restore finishes. Wait for it to finish, or complete it with quorate restore
      talos-offline. (operation-finalizer-held)'
    reason: Forbidden
  - expression: |-
      request.operation != 'UPDATE' || (
      object.metadata.?annotations[?'quorate.dev/requested-by'] == oldObject.metadata.?annotations[?'quorate.dev/requested-by']
      && object.metadata.?annotations[?'quorate.dev/resumes'] == oldObject.metadata.?annotations[?'quorate.dev/resumes']
      )
    message: 'Changing the annotation quorate.dev/requested-by or quorate.dev/resumes
      is refused: they record who requested the operation and whether it resumes an
      earlier one. Leave them unchanged. (operation-requester-kept)'
    reason: Forbidden
  - expression: |-
      request.operation != 'UPDATE' || (
      variables.release_needs_override__keepsHold && variables.release_needs_override__keepsOrDropsRelease
      || authorizer.group('quorate.dev').resource('talosclusters').namespace(request.namespace).name(oldObject.spec.clusterRef.name).check('override').allowed()
      )
    message: 'Releasing an operation is refused without the verb override on the TalosCluster:
      it would restore the cluster. Ask an administrator to grant it, for instance
      with the ClusterRole quorate-override. (release-needs-override)'
    messageExpression: |-
      'Releasing operation %s is refused: it would restore cluster %s, and %s does not have the verb override on talosclusters.quorate.dev %s. Ask an administrator to grant it, for instance with the ClusterRole quorate-override. (release-needs-override)'.format([
        oldObject.metadata.name, oldObject.spec.clusterRef.name, request.userInfo.username, oldObject.spec.clusterRef.name])
    reason: Forbidden
  - expression: |-
      request.operation != 'CREATE' || (
      object.spec.kind != 'etcd-restore'
      || authorizer.group('quorate.dev').resource('talosclusters').namespace(request.namespace).name(object.spec.clusterRef.name).check('override').allowed()
      )
    message: Restoring is refused without the verb override on the TalosCluster. Ask
      an administrator to grant it, for instance with the ClusterRole quorate-override.
      (restore-needs-override)
    messageExpression: |-
      'Restoring cluster %s is refused: %s does not have the verb override on talosclusters.quorate.dev %s. Ask an administrator to grant it, for instance with the ClusterRole quorate-override. (restore-needs-override)'.format([
        object.spec.clusterRef.name, request.userInfo.username, object.spec.clusterRef.name])
    reason: Forbidden
  variables:
  - expression: object.metadata.?annotations[?'quorate.dev/held-by-restore'] == oldObject.metadata.?annotations[?'quorate.dev/held-by-restore']
    name: release_needs_override__keepsHold
  - expression: object.metadata.?annotations[?'quorate.dev/release'] in [optional.none(),
      oldObject.metadata.?annotations[?'quorate.dev/release']]
    name: release_needs_override__keepsOrDropsRelease
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-talosoperations-for-users
spec:
  policyName: quorate-talosoperations-for-users
  validationActions:
  - Deny
