{{- /*
Objects that are no templates: they are written elsewhere in the repository, and are the
same as `kubectl apply -k` installs. The definitions stay when the release is uninstalled,
since every object of theirs would end with them, and so does what protects them. The policies
leave out the controller by its user name, which the release's namespace is a part of.
*/ -}}
{{- $header := "(?s)^#.*?\n---\n" }}
{{- range $_, $crd := .Files.Glob "files/crd/*.yaml" }}
---
{{ regexReplaceAll $header (toString $crd) "" | replace "\n  annotations:\n" "\n  annotations:\n    helm.sh/resource-policy: keep\n" }}
{{- end }}
{{- $shipped := "!= 'system:serviceaccount:quorate-system:quorate-controller'" }}
{{- $own := printf "!= 'system:serviceaccount:%s:quorate-controller'" .Release.Namespace }}
{{- range $_, $policy := .Files.Glob "files/policy/*.yaml" }}
---
{{ regexReplaceAll $header (toString $policy) "" | replace $shipped $own }}
{{- end }}
{{- if eq (toString .Values.componentProtection) "Deny" }}
{{- range $_, $policy := .Files.Glob "files/components/*.yaml" }}
---
{{ regexReplaceAll $header (toString $policy) "" | replace $shipped $own }}
{{- end }}
{{- end }}
{{- range $_, $policy := .Files.Glob "files/protection/*.yaml" }}
---
{{ toString $policy | replace "\n  labels:\n" "\n  annotations:\n    helm.sh/resource-policy: keep\n  labels:\n" }}
{{- end }}
