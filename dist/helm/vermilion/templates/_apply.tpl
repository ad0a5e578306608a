{{/* The names of the disabled users that identify the revision of each file in a Raft group; see ADR 14. */}}
{{- define "vermilion.settingsStamp" -}}
chart-settings-{{ include "vermilion.config" . | sha256sum | trunc 16 }}
{{- end }}

{{- define "vermilion.usersStamp" -}}
{{- $text := include "vermilion.authChecksum" . }}
{{- range include "vermilion.passwords" . | fromJsonArray }}
  {{- /* If Helm cannot read a password, only these show that it may have changed. Each of them restarts the pods. */}}
  {{- if not .value }}
    {{- $text = list $text .secret .key $.Values.podAnnotations | toJson }}
  {{- end }}
{{- end -}}
chart-users-{{ sha256sum $text | trunc 16 }}
{{- end }}

{{/* The command that gives a Raft group the users and settings of this revision, as a list in JSON. */}}
{{- define "vermilion.applyCommand" -}}
{{- $command := list "redis-pod" "apply" (include "vermilion.settingsStamp" .) (include "vermilion.usersStamp" .)
  (printf "--timeout=%ds" (int .Values.apply.timeoutSeconds)) (print "--servers=" (include "vermilion.addresses" .)) }}
{{- concat $command (include "vermilion.tlsOptions" . | fromJsonArray) | toJson }}
{{- end }}
