apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "vermilion.metadata" (list . "") | nindent 2 }}
data:
  redis.conf: |
    {{- include "vermilion.config" . | nindent 4 }}
    {{- if eq .Values.mode "durable" }}
    user {{ include "vermilion.settingsStamp" . }} off
    {{- end }}
  auth.conf: |
    {{- include "vermilion.authConfig" . | nindent 4 }}
    {{- if eq .Values.mode "durable" }}
    user {{ include "vermilion.usersStamp" . }} off
    {{- end }}
