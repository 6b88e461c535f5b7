# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-etcdoperations-for-users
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
      resources:
      - etcdoperations
      scope: '*'
  validations:
  - expression: authorizer.group('quorate.dev').resource('etcds').namespace(request.namespace).name(object.spec.etcdRef.name).check('override').allowed()
    message: Restoring or recovering is refused without the verb override on the Etcd.
      Ask an administrator to grant it, for instance with the ClusterRole quorate-override.
      (etcd-operation-needs-override)
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-etcdoperations-for-users
spec:
  policyName: quorate-etcdoperations-for-users
  validationActions:
  - Deny
