{{- with $values := .Values.metrics.prometheusRule }}
{{- if .enabled }}
{{- if not $.Values.metrics.podMonitor.enabled }}
{{- fail "metrics.prometheusRule needs metrics.podMonitor.enabled=true, because the rules select its job" }}
{{- end }}
{{- $release := printf "job=%q,namespace=%q" (include "vermilion.job" $) $.Release.Namespace }}
{{- $file := $.Files.Get "files/alerts.yaml" | replace `job!=""` $release | fromYaml }}
{{- $unknown := .disabledAlerts }}
{{- range $group := $file.groups }}
{{- $rules := list }}
{{- range .rules }}
{{- $unknown = without $unknown .alert }}
{{- $_ := mergeOverwrite .labels ($values.alertLabels | default (dict)) }}
{{- $_ = set .annotations "runbook_url" (replace "docs/operations/alerts.md" $values.runbookUrl .annotations.runbook_url) }}
{{- if not (has .alert $values.disabledAlerts) }}
{{- $rules = append $rules . }}
{{- end }}
{{- end }}
{{- $_ := set $group "rules" $rules }}
{{- end }}
{{- with $unknown }}
{{- fail (printf "metrics.prometheusRule.disabledAlerts: there is no alert %s" (first .)) }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "vermilion.monitoringMetadata" (list $ "" .) | nindent 2 }}
spec:
  {{- toYaml $file | nindent 2 }}
{{- end }}
{{- end }}
