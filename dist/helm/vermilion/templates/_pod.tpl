{{/* The labels of a component's pods. */}}
{{- define "vermilion.podLabels" -}}
{{- $ := first . }}
{{- $own := include "vermilion.selectorLabels" . | fromYaml }}
{{- merge $own $.Values.podLabels $.Values.commonLabels | toYaml }}
{{- end }}

{{/* The fields of a component's pod other than its containers and volumes. */}}
{{- define "vermilion.podSpec" -}}
{{- $ := first . }}
{{- $selector := dict "matchLabels" (include "vermilion.selectorLabels" . | fromYaml) -}}
serviceAccountName: {{ include "vermilion.serviceAccountName" $ }}
automountServiceAccountToken: false
enableServiceLinks: false
terminationGracePeriodSeconds: {{ $.Values.terminationGracePeriodSeconds }}
securityContext: {{ toJson $.Values.podSecurityContext }}
{{- with concat $.Values.global.imagePullSecrets $.Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ if kindIs "map" . }}{{ .name }}{{ else }}{{ . }}{{ end }}
  {{- end }}
{{- end }}
{{- range $field := list "nodeSelector" "tolerations" "priorityClassName" }}
{{- with get $.Values $field }}
{{ $field }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- $preset := $.Values.podAntiAffinityPreset | default (ternary "hard" "soft" (eq $.Values.mode "durable")) }}
{{- $machine := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector }}
affinity:
  {{- if $.Values.affinity }}
  {{- toYaml $.Values.affinity | nindent 2 }}
  {{- else if eq $preset "hard" }}
  podAntiAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      - {{ toJson $machine }}
  {{- else }}
  podAntiAffinity:
    preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm: {{ toJson $machine }}
  {{- end }}
{{- $zones := dict "topologyKey" "topology.kubernetes.io/zone" "maxSkew" 1 "whenUnsatisfiable" "ScheduleAnyway" }}
topologySpreadConstraints:
  {{- range $.Values.topologySpreadConstraints | default (list $zones) }}
  - {{ merge (dict) . (pick (dict "labelSelector" $selector) (ternary "" "labelSelector" (hasKey . "labelSelector"))) | toJson }}
  {{- end }}
{{- end }}

{{/* The fields that all containers have. */}}
{{- define "vermilion.container" -}}
{{- $image := .Values.image }}
{{- $name := list (.Values.global.imageRegistry | default $image.registry) $image.repository | compact | join "/" }}
{{- $version := ternary (print "@" $image.digest) (print ":" ($image.tag | default .Chart.AppVersion)) (ne $image.digest "") -}}
image: {{ print $name $version | quote }}
imagePullPolicy: {{ $image.pullPolicy }}
securityContext: {{ toJson .Values.containerSecurityContext }}
{{- end }}

{{/* The specification of a claim, from values with accessModes, size and storageClass. */}}
{{- define "vermilion.claimSpec" -}}
accessModes: {{ toJson .accessModes }}
resources:
  requests:
    storage: {{ .size | quote }}
{{- with .storageClass }}
storageClassName: {{ ternary "" . (eq . "-") | quote }}
{{- end }}
{{- end }}
