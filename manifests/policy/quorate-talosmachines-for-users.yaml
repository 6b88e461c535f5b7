# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-talosmachines-for-users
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
      - UPDATE
      resources:
      - talosmachines
      scope: '*'
  validations:
  - expression: '!(oldObject.spec.role == ''controlplane'' && oldObject.spec.approved
      && !object.spec.approved)'
    message: 'Revoking the approval of a control plane node is refused: its etcd member
      would keep voting, but Quorate would no longer count it. Keep spec.approved
      set to true. To remove the machine, approve a replacement if one is needed,
      then delete this TalosMachine. (machine-approval-kept)'
    messageExpression: |-
      'Revoking the approval of control plane node %s is refused: its etcd member would keep voting, but Quorate would no longer count it. Keep spec.approved set to true (it defaults to false). To remove the machine, approve a replacement if one is needed, then delete this TalosMachine. (machine-approval-kept)'.format([
        oldObject.metadata.name])
    reason: Forbidden
  - expression: '!(variables.machine_finalizer_held__removesFinalizer && (variables.machine_finalizer_held__isDeletedWithMember
      || variables.machine_finalizer_held__isRemovalUnfinished))'
    message: 'Removing the finalizer quorate.dev/machine is refused while the removal
      of the machine is in progress or has failed: its etcd member would be orphaned.
      Watch condition Removal. The controller removes the finalizer after the member
      is removed. (machine-finalizer-held)'
    messageExpression: |-
      'Removing the finalizer quorate.dev/machine from %s is refused: its removal is %s, and its etcd member would be orphaned. Watch condition Removal. The controller removes the finalizer after the member is removed. If the removal can never finish, make sure that etcd does not list the member, then ask a user who can impersonate the controller to remove the finalizer with --as=system:serviceaccount:quorate-system:quorate-controller. Deleting the webhook configuration is not enough, because ValidatingAdmissionPolicy quorate-talosmachines-for-users also refuses the change. (machine-finalizer-held)'.format([
        oldObject.metadata.name,
        oldObject.?status.?conditions.orValue([]).exists(c, c.type == 'Removal')
        ? 'in state ' + oldObject.status.conditions.filter(c, c.type == 'Removal')[0].reason : 'about to begin'])
    reason: Forbidden
  variables:
  - expression: |-
      oldObject.metadata.?finalizers.orValue([]).exists(f, f == 'quorate.dev/machine')
      && !object.metadata.?finalizers.orValue([]).exists(f, f == 'quorate.dev/machine')
    name: machine_finalizer_held__removesFinalizer
  - expression: has(oldObject.metadata.deletionTimestamp) && oldObject.?status.?etcdMember.hasValue()
    name: machine_finalizer_held__isDeletedWithMember
  - expression: oldObject.?status.?conditions.orValue([]).exists(c, c.type == 'Removal'
      && (c.status == 'True' || c.reason == 'EtcdMemberRemovalFailed'))
    name: machine_finalizer_held__isRemovalUnfinished
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-talosmachines-for-users
spec:
  policyName: quorate-talosmachines-for-users
  validationActions:
  - Deny
