{{- with .Values.metrics.dashboard }}
{{- if .enabled }}
{{- /* Grafana refuses dashboards with the same ID or title, and its sidecar puts all files in one directory. */}}
{{- $job := include "vermilion.job" $ }}
{{- $id := printf "vermilion-%s" (sha256sum $job | trunc 12) }}
{{- $dashboard := $.Files.Get "files/dashboard.json" | mustFromJson }}
{{- $_ := mergeOverwrite $dashboard (dict "uid" $id "title" (printf "Vermilion %s" $job)) }}
{{- range $dashboard.templating.list }}
{{- if eq .name "job" }}
{{- $_ := set . "current" (dict "text" $job "value" $job) }}
{{- end }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "vermilion.monitoringMetadata" (list $ "-dashboard" .) | nindent 2 }}
data:
  {{ $id }}.json: {{ toJson $dashboard | quote }}
{{- end }}
{{- end }}
