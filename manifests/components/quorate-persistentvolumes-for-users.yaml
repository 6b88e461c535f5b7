# Generated from the rule files by `quorate policy generate`. Change a rule and
# generate again; what is edited here is lost.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-persistentvolumes-for-users
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: '!request.userInfo.username.matches(''^system:(apiserver|(kube|cloud)-controller-manager|kube-scheduler|node:.+|serviceaccount:kube-system:((statefulset|namespace|node|device-taint-eviction|pvc?-protection|expand|service|disruption)-controller|(generic|pod)-garbage-collector|persistent-volume-binder|kube-scheduler|cloud-controller-manager))$'')'
    name: not-kubernetes-itself
  - expression: '![object, oldObject].exists(o, o != null && o.metadata.?annotations[?''quorate.dev/skip-protection''].orValue('''')
      == ''true'')'
    name: protection-is-not-skipped
  - expression: oldObject.?status.?phase.orValue('') == 'Bound'
    name: is-bound
  - expression: request.userInfo.username != 'system:serviceaccount:quorate-system:quorate-controller'
    name: not-the-controller
  matchConstraints:
    matchPolicy: Equivalent
    resourceRules:
    - apiGroups:
      - ""
      apiVersions:
      - v1
      operations:
      - UPDATE
      resources:
      - persistentvolumes
      scope: '*'
  validations:
  - expression: variables.volume_kept__keepsClaim && variables.volume_kept__keepsLabel
      && variables.volume_kept__keepsFinalizer && variables.volume_kept__addsNoOwner
    message: 'Changing the claimRef or the label quorate.dev/member-of of this PersistentVolume,
      removing the finalizer kubernetes.io/pv-protection, or adding an owner is refused:
      an etcd member could lose its data. To replace the volume, delete its PVC. If
      no Etcd uses it any more, annotate it with quorate.dev/skip-protection=true.
      (volume-kept)'
    reason: Forbidden
  variables:
  - expression: |-
      object.spec.?claimRef.?uid == oldObject.spec.?claimRef.?uid
      && object.spec.?claimRef.?name == oldObject.spec.?claimRef.?name
      && object.spec.?claimRef.?namespace == oldObject.spec.?claimRef.?namespace
    name: volume_kept__keepsClaim
  - expression: '[?oldObject.metadata.?labels[?''quorate.dev/member-of'']].all(etcd,
      etcd in [?object.metadata.?labels[?''quorate.dev/member-of'']])'
    name: volume_kept__keepsLabel
  - expression: |-
      !('kubernetes.io/pv-protection' in oldObject.metadata.?finalizers.orValue([]))
      || 'kubernetes.io/pv-protection' in object.metadata.?finalizers.orValue([])
    name: volume_kept__keepsFinalizer
  - expression: |-
      object.metadata.?ownerReferences.orValue([]).all(owner,
        oldObject.metadata.?ownerReferences.orValue([]).exists(known, known.uid == owner.uid))
    name: volume_kept__addsNoOwner
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-persistentvolumes-for-users
spec:
  matchResources:
    objectSelector:
      matchExpressions:
      - key: quorate.dev/member-of
        operator: Exists
  policyName: quorate-persistentvolumes-for-users
  validationActions:
  - Deny
