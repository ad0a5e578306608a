{{- if and .Values.pdb.create (ne .Values.mode "standalone") }}
{{- $fullname := include "vermilion.fullname" . }}
{{- $budgets := dict }}
{{- range include "vermilion.sets" . | fromJsonArray }}
{{- $_ := set $budgets (trimPrefix $fullname .) (list $ . "server") }}
{{- end }}
{{- if eq .Values.mode "sentinel" }}
{{- $_ := set $budgets "-sentinel" (list . "sentinel") }}
{{- end }}
{{- range $suffix, $component := $budgets }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "vermilion.metadata" (list $ $suffix) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "vermilion.selectorLabels" $component | nindent 6 }}
{{- end }}
{{- end }}
