apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "vermilion.metadata" (list . "") | nindent 2 }}
data:
  redis.conf: |
    {{- include "vermilion.config" . | nindent 4 }}
  auth.conf: |
    {{- include "vermilion.authConfig" . | nindent 4 }}
