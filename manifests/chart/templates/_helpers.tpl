{{- define "quorate.image" -}}
{{- $i := .Values.image -}}
{{- with $i.registry }}{{ . | trimSuffix "/" }}/{{ end }}{{ $i.repository }}
{{- if $i.digest }}@{{ $i.digest }}{{ else }}:{{ $i.tag | default .Chart.AppVersion }}{{ end }}
{{- end }}

{{/* 86% of the memory limit if it is given in Mi or Gi, and otherwise empty. */}}
{{- define "quorate.softMemoryLimit" -}}
{{- $limit := dig "limits" "memory" "" .Values.resources | toString -}}
{{- $unit := regexFind "(Mi|Gi)$" $limit -}}
{{- if $unit -}}
{{- $mebibytes := mul (regexFind "^[0-9]+" $limit | int) (ternary 1024 1 (eq $unit "Gi")) -}}
{{- div (mul $mebibytes 86) 100 }}MiB
{{- end }}
{{- end }}
