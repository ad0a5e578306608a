{{- if and .Values.pdb.create (ne .Values.mode "standalone") }}
{{- range ternary (list "server" "sentinel") (list "server") (eq .Values.mode "sentinel") }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "vermilion.metadata" (list $ (ternary "" (print "-" .) (eq . "server"))) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "vermilion.selectorLabels" (list $ .) | nindent 6 }}
{{- end }}
{{- end }}
