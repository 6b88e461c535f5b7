{{- /*
These objects are not templates. They come from elsewhere in the repository, and are the
same ones that `kubectl apply -k` installs. The CRDs and the policy that protects them are
kept on uninstall, because deleting a CRD deletes all its objects. So is the PriorityClass,
without which the members' pods cannot be created. The policies exempt the controller by its
user name, which contains the release's namespace, and protect that namespace by its name.
*/ -}}
{{- $header := "(?s)^#.*?\n---\n" }}
{{- $crds := ternary "*" "quorate.dev_externaletcdbackups" (not .Values.externalBackupsOnly) }}
{{- range $_, $crd := .Files.Glob (printf "files/crd/%s.yaml" $crds) }}
---
{{ regexReplaceAll $header (toString $crd) "" | replace "\n  annotations:\n" "\n  annotations:\n    helm.sh/resource-policy: keep\n" }}
{{- end }}
{{- /* The CRD of ExternalEtcdBackups has every rule that refuses one, and deleting it deletes no data. */}}
{{- if not .Values.externalBackupsOnly }}
{{- $shipped := "!= 'system:serviceaccount:quorate-system:quorate-controller'" }}
{{- $own := printf "!= 'system:serviceaccount:%s:quorate-controller'" .Release.Namespace }}
{{- range $_, $policy := .Files.Glob "files/policy/*.yaml" }}
---
{{ regexReplaceAll $header (toString $policy) "" | replace $shipped $own }}
{{- end }}
{{- if eq (toString .Values.componentProtection) "Deny" }}
{{- range $path, $policy := .Files.Glob "files/components/*.yaml" }}
{{- if or (include "quorate.isOn" $.Values.protectNodesAndVolumes) (not (contains "-persistentvolumes-" $path)) }}
---
{{ regexReplaceAll $header (toString $policy) "" | replace $shipped $own }}
{{- end }}
{{- end }}
{{- end }}
---
{{ .Files.Get "files/protection/namespaces.yaml" }}
{{- range list "policy" "priorityclass" }}
---
{{- $file := $.Files.Get (printf "files/protection/%s.yaml" .) | replace "'quorate-system'" (squote $.Release.Namespace) }}
{{ $file | replace "\n  labels:\n" "\n  annotations:\n    helm.sh/resource-policy: keep\n  labels:\n" }}
{{- end }}
{{- end }}
