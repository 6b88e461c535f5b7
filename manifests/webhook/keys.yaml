# Written from manifests/chart/templates/webhook/keys.yaml by manifests/render.sh: change it there.
---
# A backup's snapshots cannot be restored without its key, so the Secret with that key cannot be deleted. A rotation is an update.
# These are policies, because the webhook must never be sent a Secret. They work without the manager.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-etcdbackup-keys
  labels:
    app.kubernetes.io/name: quorate
spec:
  # With Fail, no Secret could be deleted anywhere while the CRD is missing or not established.
  failurePolicy: Ignore
  paramKind: {apiVersion: quorate.dev/v1alpha1, kind: EtcdBackup}
  matchConstraints:
    resourceRules:
    - apiGroups: ['']
      apiVersions: [v1]
      operations: [DELETE]
      resources: [secrets]
  matchConditions:
  - name: protected
    expression: |-
      oldObject.metadata.name == params.spec.identityRef.name
      && oldObject.?data.?identity.hasValue()
      && !has(params.metadata.deletionTimestamp) && !has(oldObject.metadata.deletionTimestamp)
      && oldObject.metadata.?annotations[?'quorate.dev/skip-protection'].orValue('') != 'true'
      && !request.userInfo.username.matches(
        '^system:(kube-controller-manager|serviceaccount:kube-system:(namespace-controller|generic-garbage-collector))$')
  validations:
  - expression: 'false'
    message: >-
      Deleting this Secret is refused: backups cannot be restored without its key. To delete it anyway, annotate it with
      quorate.dev/skip-protection=true. (dependency-kept)
    messageExpression: |-
      ('Deleting Secret %s is refused: the snapshots of EtcdBackup %s cannot be restored without it. '
        + 'To change its data, update it. To delete it anyway, keep a copy, and first run: '
        + 'kubectl annotate --overwrite -n %s secret/%s quorate.dev/skip-protection=true (dependency-kept)').format([
        oldObject.metadata.name, params.metadata.name, params.metadata.namespace, oldObject.metadata.name])
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-externaletcdbackup-keys
  labels:
    app.kubernetes.io/name: quorate
spec:
  # With Fail, no Secret could be deleted anywhere while the CRD is missing or not established.
  failurePolicy: Ignore
  paramKind: {apiVersion: quorate.dev/v1alpha1, kind: ExternalEtcdBackup}
  matchConstraints:
    resourceRules:
    - apiGroups: ['']
      apiVersions: [v1]
      operations: [DELETE]
      resources: [secrets]
  matchConditions:
  - name: protected
    expression: |-
      oldObject.metadata.name == params.spec.identityRef.name
      && oldObject.?data.?identity.hasValue()
      && !has(params.metadata.deletionTimestamp) && !has(oldObject.metadata.deletionTimestamp)
      && oldObject.metadata.?annotations[?'quorate.dev/skip-protection'].orValue('') != 'true'
      && !request.userInfo.username.matches(
        '^system:(kube-controller-manager|serviceaccount:kube-system:(namespace-controller|generic-garbage-collector))$')
  validations:
  - expression: 'false'
    message: >-
      Deleting this Secret is refused: backups cannot be restored without its key. To delete it anyway, annotate it with
      quorate.dev/skip-protection=true. (dependency-kept)
    messageExpression: |-
      ('Deleting Secret %s is refused: the snapshots of ExternalEtcdBackup %s cannot be restored without it. '
        + 'To change its data, update it. To delete it anyway, keep a copy, and first run: '
        + 'kubectl annotate --overwrite -n %s secret/%s quorate.dev/skip-protection=true (dependency-kept)').format([
        oldObject.metadata.name, params.metadata.name, params.metadata.namespace, oldObject.metadata.name])
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-taloscluster-keys
  labels:
    app.kubernetes.io/name: quorate
spec:
  # With Fail, no Secret could be deleted anywhere while the CRD is missing or not established.
  failurePolicy: Ignore
  paramKind: {apiVersion: quorate.dev/v1alpha1, kind: TalosCluster}
  matchConstraints:
    resourceRules:
    - apiGroups: ['']
      apiVersions: [v1]
      operations: [DELETE]
      resources: [secrets]
  matchConditions:
  - name: protected
    expression: |-
      oldObject.metadata.name == params.spec.secretsBundleRef.name
      && oldObject.?data.?bundle.hasValue()
      && !has(params.metadata.deletionTimestamp) && !has(oldObject.metadata.deletionTimestamp)
      && oldObject.metadata.?annotations[?'quorate.dev/skip-protection'].orValue('') != 'true'
      && !request.userInfo.username.matches(
        '^system:(kube-controller-manager|serviceaccount:kube-system:(namespace-controller|generic-garbage-collector))$')
  validations:
  - expression: 'false'
    message: >-
      Deleting this Secret is refused: backups cannot be restored without its key. To delete it anyway, annotate it with
      quorate.dev/skip-protection=true. (dependency-kept)
    messageExpression: |-
      ('Deleting Secret %s is refused: the snapshots of TalosCluster %s cannot be restored without it. '
        + 'To change its data, update it. To delete it anyway, keep a copy, and first run: '
        + 'kubectl annotate --overwrite -n %s secret/%s quorate.dev/skip-protection=true (dependency-kept)').format([
        oldObject.metadata.name, params.metadata.name, params.metadata.namespace, oldObject.metadata.name])
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-etcdbackup-keys
  labels:
    app.kubernetes.io/name: quorate
spec:
  policyName: quorate-etcdbackup-keys
  validationActions: [Deny]
  # The policy is evaluated for each EtcdBackup in the namespace, and not at all if there is none.
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-externaletcdbackup-keys
  labels:
    app.kubernetes.io/name: quorate
spec:
  policyName: quorate-externaletcdbackup-keys
  validationActions: [Deny]
  # The policy is evaluated for each ExternalEtcdBackup in the namespace, and not at all if there is none.
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-taloscluster-keys
  labels:
    app.kubernetes.io/name: quorate
spec:
  policyName: quorate-taloscluster-keys
  validationActions: [Deny]
  # The policy is evaluated for each TalosCluster in the namespace, and not at all if there is none.
  paramRef:
    selector: {}
    parameterNotFoundAction: Allow
