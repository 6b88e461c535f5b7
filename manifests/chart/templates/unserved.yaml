{{- $etcd := include "quorate.runs" (list . "etcd") }}
{{- $talos := include "quorate.runs" (list . "talos") }}
{{- if or .Values.watchNamespaces (not $etcd) (not $talos) }}
# An object that no controller serves gets no status, so this policy warns its author at admission.
# The policy does not deny, because the object may be meant for a controller that is enabled later.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: quorate-unserved
  labels:
    app.kubernetes.io/name: quorate
spec:
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
    - apiGroups: [quorate.dev]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE]
      resources: ["*"]
  validations:
  {{- if .Values.externalBackupsOnly }}
  # An earlier installation may have left the other CRDs.
  - expression: request.resource.resource == 'externaletcdbackups'
    message: Quorate ignores this object, because it serves only ExternalEtcdBackups. Set the chart value externalBackupsOnly to false.
  {{- else }}
  {{- range $kind, $runs := dict "etcd" $etcd "talos" $talos }}
  {{- if not $runs }}
  - expression: "!request.resource.resource.startsWith('{{ $kind }}')"
    message: Quorate ignores this object, because its controller is disabled. Set the chart value controllers.{{ $kind }} to true.
  {{- end }}
  {{- end }}
  {{- if not $etcd }}
  - expression: request.resource.resource != 'externaletcds'
    message: Quorate ignores this object, because its controller is disabled. Set the chart value controllers.etcd to true.
  {{- end }}
  {{- if not (or $etcd $talos) }}
  - expression: request.resource.resource != 'externaletcdbackups'
    message: Quorate ignores this object, because all controllers are disabled. Enable one, or set the chart value externalBackupsOnly.
  {{- end }}
  {{- end }}
  {{- with .Values.watchNamespaces }}
  - expression: request.resource.resource == 'admissionrules' || request.namespace in {{ toJson . }}
    message: Quorate ignores this object, because it does not watch this namespace. Add the namespace to the chart value watchNamespaces.
  {{- end }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: quorate-unserved
  labels:
    app.kubernetes.io/name: quorate
spec:
  policyName: quorate-unserved
  validationActions: [Warn]
{{- end }}
