{{- define "quorate.reservations.namespaced" }}
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [get]
- apiGroups: [policy]
  resources: [poddisruptionbudgets/status]
  verbs: [update]
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get, create, update]
{{- end }}
{{- if and (not .Values.externalBackupsOnly) (eq (toString .Values.componentProtection) "Deny") }}
---
# RBAC cannot restrict a write by labels or by the end of a name, so this policy does. Without it, the webhook could
# take over the Leases of nodes and of leader elections, and release the evictions of any application.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-reservations
  labels:
    app.kubernetes.io/name: quorate
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [coordination.k8s.io]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE]
      resources: [leases]
    - apiGroups: [policy]
      apiVersions: ["*"]
      operations: [UPDATE]
      resources: [poddisruptionbudgets/status]
  matchConditions:
  # It names no namespace, so that it still applies after kustomize has changed that. The controller
  # has other Leases, for its election and in the namespace of each TalosCluster.
  - name: quorate
    expression: |-
      request.userInfo.username.matches('^system:serviceaccount:[^:]+:quorate-(webhook|controller)$')
      && !(request.resource.resource == 'leases' && request.userInfo.username.endsWith(':quorate-controller'))
  variables:
  - name: labels
    expression: "(oldObject == null ? object : oldObject).metadata.?labels.orValue({})"
  - name: suffix
    expression: "request.resource.resource == 'leases' ? '-quorate-disruptions' : ''"
  validations:
  - expression: |-
      variables.labels[?'app.kubernetes.io/name'] == optional.of('etcd')
      && variables.labels[?'app.kubernetes.io/managed-by'] == optional.of('quorate')
      && object.metadata.name == variables.labels[?'app.kubernetes.io/instance'].orValue('') + variables.suffix
    message: Quorate can write only the Lease and the PodDisruptionBudget that have an Etcd's reservations.
    reason: Forbidden
  - expression: |-
      oldObject == null
      || object.metadata.?labels == oldObject.metadata.?labels
        && object.metadata.?ownerReferences == oldObject.metadata.?ownerReferences
        && object.metadata.?finalizers == oldObject.metadata.?finalizers
    message: A reservation cannot change labels, owners or finalizers.
    reason: Forbidden
  - expression: |-
      request.resource.resource == 'leases'
      || object.metadata.?annotations == oldObject.metadata.?annotations
        && dyn(object).status.?disruptionsAllowed.orValue(0) <= dyn(oldObject).status.?disruptionsAllowed.orValue(0)
        && ['observedGeneration', 'currentHealthy', 'desiredHealthy'].all(field,
          dyn(object).status[?field] == dyn(oldObject).status[?field])
        && dyn(oldObject).status.?disruptedPods.orValue({}).all(pod, pod in dyn(object).status.?disruptedPods.orValue({}))
    message: A reservation can only add disrupted pods to a PodDisruptionBudget, and allow fewer disruptions.
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-reservations
  labels:
    app.kubernetes.io/name: quorate
spec:
  policyName: quorate-reservations
  validationActions: [Deny]
{{- $purpose := "Reserving the disruptions of an Etcd's members. The policy quorate-reservations narrows this." }}
{{- $grant := dict "root" . "purpose" $purpose "namespaced" (include "quorate.reservations.namespaced" .) "cluster" "" }}
{{- $separate := include "quorate.isOn" .Values.webhook.separate }}
{{- if $separate }}
{{- include "quorate.grant" (merge (dict "name" "quorate-webhook-reservations" "account" "quorate-webhook") $grant) }}
{{- end }}
{{- if or (not $separate) (include "quorate.runs" (list . "etcd")) }}
{{- include "quorate.grant" (merge (dict "name" "quorate-reservations" "account" "quorate-controller") $grant) }}
{{- end }}
{{- end }}
