{{- $name := include "vermilion.fullname" . }}
{{- $passwords := include "vermilion.passwords" . | fromJsonArray }}
{{- range $suffix := list "" "-node" }}
{{- $data := dict }}
{{- range $passwords }}
{{- if and .own (eq .secret (print $name $suffix)) }}
{{- $_ := set $data .key .value }}
{{- end }}
{{- end }}
{{- if $data }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "vermilion.metadata" (list $ $suffix) | nindent 2 }}
type: Opaque
data:
  {{- toYaml $data | nindent 2 }}
{{- end }}
{{- end }}
