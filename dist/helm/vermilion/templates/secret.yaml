{{- $name := include "vermilion.fullname" . }}
{{- $passwords := include "vermilion.passwords" . | fromJsonArray }}
{{- range $suffix := list "" "-node" }}
{{- $data := dict }}
{{- range $passwords }}
{{- if and .own (eq .secret (print $name $suffix)) }}
{{- $_ := set $data .key .value }}
{{- end }}
{{- end }}
{{- $annotations := dict }}
{{- /* The volumes outlast the release, and the next one needs the same password for the user node. */}}
{{- if and (eq $suffix "-node") (ne $.Values.mode "standalone") }}
{{- $_ := set $annotations "helm.sh/resource-policy" "keep" }}
{{- end }}
{{- if $data }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "vermilion.metadata" (list $ $suffix $annotations) | nindent 2 }}
type: Opaque
data:
  {{- toYaml $data | nindent 2 }}
{{- end }}
{{- end }}
