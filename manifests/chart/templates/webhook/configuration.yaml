{{- if not .Values.externalBackupsOnly -}}
# The webhooks fail closed, but match only Quorate's own kinds and the objects that belong
# to an Etcd or an ExternalEtcd. The one for Nodes fails open. Other objects are not affected. Deleting this object disables the webhooks.
#
# DELETE is matched only where a rule checks deletions, so that an unavailable webhook does
# not block the deletion of a namespace.
#
# The side effects are an Event for a request that was refused or got past a rule, and the
# reservation of an admitted deletion.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: quorate-gate
  labels:
    app.kubernetes.io/name: quorate
  annotations:
    # AKS would otherwise add to each namespaceSelector, which makes the next upgrade conflict.
    admissions.enforcer/disabled: "true"
webhooks:
- name: gate.quorate.dev
  admissionReviewVersions: [v1]
  failurePolicy: Fail
  matchPolicy: Equivalent
  sideEffects: NoneOnDryRun
  timeoutSeconds: 5
  clientConfig:
    # The manager sets caBundle.
    service:
      name: quorate-webhook
      namespace: {{ .Release.Namespace }}
      path: /gate
      port: 443
  # The API server evaluates this condition, so the controller can write while the webhook
  # is down. The name is exact, because a prefix or a group would exempt other users.
  matchConditions:
  - name: not-the-controller
    expression: request.userInfo.username != 'system:serviceaccount:{{ .Release.Namespace }}:quorate-controller'
  # Generated from the fields that the rules read. A change to labels or to other
  # annotations skips the webhook, and works while the webhook is down.
  - name: a-rule-could-judge-it
    expression: |-
      {{- .Files.Get "files/condition.cel" | trim | nindent 6 }}
  rules:
  - apiGroups: [quorate.dev]
    apiVersions: [v1alpha1]
    scope: Namespaced
    operations: [CREATE, UPDATE]
    resources: [etcds, etcdbackups, etcdoperations, externaletcds, externaletcdbackups, talosclusters, talosetcdbackups, talosoperations]
  - apiGroups: [quorate.dev]
    apiVersions: [v1alpha1]
    scope: Namespaced
    operations: [CREATE, UPDATE, DELETE]
    resources: [talosmachines]
  - apiGroups: [quorate.dev]
    apiVersions: [v1alpha1]
    scope: Namespaced
    operations: [UPDATE]
    resources: [etcds/status, etcdbackups/status, etcdoperations/status, externaletcds/status, externaletcdbackups/status, talosclusters/status, talosmachines/status, talosetcdbackups/status, talosoperations/status, etcds/scale]
  - apiGroups: [quorate.dev]
    apiVersions: [v1alpha1]
    scope: Cluster
    operations: [CREATE, UPDATE]
    resources: [admissionrules]
{{- if has .Values.componentProtection (list "Deny" "Warn") }}
{{- $warn := eq .Values.componentProtection "Warn" }}
# These webhooks protect the objects that belong to an Etcd, and the Nodes of its members. They
# match no request until the manager adds rules, objectSelector and matchConditions, which it does
# once no older manager is serving.
{{- $clusterScoped := ternary (list "volumes.components" "nodes.components") (list) (not (empty (include "quorate.isOn" .Values.protectNodesAndVolumes))) }}
{{- range concat (list "components" "scale.components") $clusterScoped }}
- name: {{ . }}.quorate.dev
  admissionReviewVersions: [v1]
  failurePolicy: {{ ternary "Ignore" "Fail" (or $warn (eq . "nodes.components")) }}
  matchPolicy: Equivalent
  sideEffects: NoneOnDryRun
  timeoutSeconds: 5
  {{- if or $.Values.watchNamespaces $.Values.componentWebhookExcludedNamespaces }}
  namespaceSelector:
    matchExpressions:
    {{- with $.Values.watchNamespaces }}
    - {key: kubernetes.io/metadata.name, operator: In, values: {{ toJson . }}}
    {{- end }}
    {{- with $.Values.componentWebhookExcludedNamespaces }}
    - {key: kubernetes.io/metadata.name, operator: NotIn, values: {{ toJson . }}}
    {{- end }}
  {{- end }}
  clientConfig:
    service:
      name: quorate-webhook
      namespace: {{ $.Release.Namespace }}
      path: {{ ternary "/gate/warn" "/gate" $warn }}
      port: 443
{{- end }}
# These webhooks protect the objects of ExternalEtcds. They match no request until the manager lists those objects in them.
# Rolling updates, evictions, scale-outs, new pod templates and whatever only gets a warning pass while the webhook is down.
{{- range ternary (list "warnings") (list "pods" "objects" "rollouts" "evictions" "updates" "warnings") $warn }}
- name: {{ . }}.external.quorate.dev
  admissionReviewVersions: [v1]
  failurePolicy: {{ ternary "Fail" "Ignore" (has . (list "pods" "objects")) }}
  matchPolicy: Equivalent
  sideEffects: NoneOnDryRun
  timeoutSeconds: 5
  clientConfig:
    service:
      name: quorate-webhook
      namespace: {{ $.Release.Namespace }}
      path: /gate/external{{ ternary "/warn" "" (eq . "warnings") }}
      port: 443
{{- end }}
{{- end }}
# This webhook gets the updates and deletions that the first one skips. It matches no request
# until an AdmissionRule needs one, and the manager adds rules for that resource.
- name: own-rules.gate.quorate.dev
  admissionReviewVersions: [v1]
  failurePolicy: Fail
  matchPolicy: Equivalent
  sideEffects: NoneOnDryRun
  timeoutSeconds: 5
  clientConfig:
    service:
      name: quorate-webhook
      namespace: {{ .Release.Namespace }}
      path: /gate
      port: 443
  matchConditions:
  - name: not-the-controller
    expression: request.userInfo.username != 'system:serviceaccount:{{ .Release.Namespace }}:quorate-controller'
  - name: skipped-by-the-first-webhook
    expression: |-
      request.operation == "DELETE" || !(
      {{- .Files.Get "files/condition.cel" | trim | nindent 6 }}
      )
{{- end }}
