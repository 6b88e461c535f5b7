# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-etcds-for-users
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
      - DELETE
      resources:
      - etcds
      scope: '*'
  validations:
  - expression: |-
      request.operation != 'DELETE' || (
      !oldObject.spec.?deletionProtection.orValue(oldObject.?status.?clusterID.hasValue())
      || has(oldObject.metadata.deletionTimestamp)
      || request.userInfo.username in ['system:serviceaccount:kube-system:namespace-controller', 'system:kube-controller-manager']
      )
    message: 'Deleting this Etcd is refused: it is protected, because all its members
      would stop. To allow the deletion, set spec.deletionProtection to false first.
      (deletion-protection)'
    messageExpression: |-
      'Deleting Etcd %s is refused: it is protected, because all its members would stop. To allow the deletion, first run: kubectl patch -n %s etcds.quorate.dev/%s --type=merge -p \'{"spec":{"deletionProtection":false}}\' (deletion-protection)'.format([
        oldObject.metadata.name, request.namespace, oldObject.metadata.name])
    reason: Forbidden
  - expression: |-
      variables.unchanged_metadata_finalizers ? true :
      request.operation != 'UPDATE' || (
      !(oldObject.metadata.?finalizers.orValue([]).exists(f, f == 'quorate.dev/etcd')
        && !object.metadata.?finalizers.orValue([]).exists(f, f == 'quorate.dev/etcd')
        && oldObject.?status.?conditions.orValue([]).exists(c, c.type == 'ScaleOperationInProgress' && c.status == 'True'))
      )
    message: 'Removing the finalizer quorate.dev/etcd is refused while a membership
      change is in progress: a partly removed member would be left behind. Wait until
      condition ScaleOperationInProgress is False. The controller removes the finalizer
      when the Etcd is deleted. (etcd-finalizer-held)'
    reason: Forbidden
  - expression: |-
      variables.unchanged_metadata_annotations ? true :
      request.operation != 'CREATE' && request.operation != 'UPDATE' || (
      object.metadata.?annotations[?'quorate.dev/skip-restart-check'] != optional.of('true')
      || oldObject != null && oldObject.metadata.?annotations[?'quorate.dev/skip-restart-check'] == optional.of('true')
      || authorizer.group('quorate.dev').resource('etcds').namespace(request.namespace).name(request.name).check('override').allowed()
      )
    message: 'Setting quorate.dev/skip-restart-check is refused without the verb override
      on the Etcd: Quorate would stop healthy members that might not start again.
      Ask an administrator to grant the verb, for instance with the ClusterRole quorate-override.
      (restart-check-needs-override)'
    reason: Forbidden
  variables:
  - expression: object != null && oldObject != null && object.?metadata.?finalizers
      == oldObject.?metadata.?finalizers
    name: unchanged_metadata_finalizers
  - expression: object != null && oldObject != null && object.?metadata.?annotations
      == oldObject.?metadata.?annotations
    name: unchanged_metadata_annotations
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-etcds-for-users
spec:
  policyName: quorate-etcds-for-users
  validationActions:
  - Deny
