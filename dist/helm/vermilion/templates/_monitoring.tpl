{{/* The Prometheus job of the release. */}}
{{- define "vermilion.job" -}}
{{ .Release.Namespace }}/{{ include "vermilion.fullname" . }}
{{- end }}

{{/* The metadata of an object, with the labels and annotations of a section of the values: (list $ SUFFIX SECTION). */}}
{{- define "vermilion.monitoringMetadata" -}}
{{- $section := last . }}
{{- $metadata := include "vermilion.metadata" (list (first .) (index . 1) $section.annotations) | fromYaml }}
{{- mergeOverwrite $metadata (dict "labels" ($section.labels | default (dict))) | toYaml }}
{{- end }}
