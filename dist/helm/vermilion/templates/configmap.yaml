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
    {{- /* An old pod may combine this file with its old passwords, so half of the stamp comes with the passwords. */}}
    user {{ include "vermilion.usersStamp" . | trunc 20 }}${STAMP_SUFFIX} off
    {{- end }}
  layout: {{ include "vermilion.layout" . | quote }}
  {{- if .Values.diagnosticMode.enabled }}
  diagnostic: {{ .Values.diagnosticMode.pods | default (list "all") | join " " | quote }}
  {{- end }}
