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
{{- /* The volumes of a Raft group outlast the release, and have its users. The next release must be able to log in. */}}
{{- if and (eq $suffix "-node") (eq $.Values.mode "durable") }}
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
