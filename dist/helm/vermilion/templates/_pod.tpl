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
  - {{ set (deepCopy .) "labelSelector" (.labelSelector | default $selector) | toJson }}
  {{- end }}
{{- end }}

{{/* The fields that all containers have. */}}
{{- define "vermilion.container" -}}
{{- $image := .Values.image }}
{{- $name := list (.Values.global.imageRegistry | default $image.registry) $image.repository | compact | join "/" }}
{{- $tag := $image.tag | default .Chart.AppVersion -}}
image: "{{ $name }}{{ with $image.digest }}@{{ . }}{{ else }}:{{ $tag }}{{ end }}"
imagePullPolicy: {{ $image.pullPolicy }}
securityContext: {{ toJson .Values.containerSecurityContext }}
{{- end }}

{{/* The options with which the programs connect to the servers, as a list in JSON. */}}
{{- define "vermilion.tlsOptions" -}}
{{- $tls := .Values.tls }}
{{- if $tls.enabled -}}
["--cacert", "/tls/{{ $tls.certCAFilename }}", "--cert", "/tls/{{ $tls.certFilename }}",
 "--key", "/tls/{{ $tls.certKeyFilename }}"]
{{- else }}[]{{ end }}
{{- end }}

{{/* The command that runs redis-cli in a server's pod, as a list in JSON. */}}
{{- define "vermilion.cli" -}}
{{- $options := include "vermilion.tlsOptions" . | fromJsonArray }}
{{- concat (list "redis-cli") (ternary (list "--tls") (list) .Values.tls.enabled) $options | toJson }}
{{- end }}

{{/* The address at which redis-backup finds the masters. The password is missing. */}}
{{- define "vermilion.url" -}}
{{- if eq .Values.mode "sentinel" -}}
sentinel://node:@{{ include "vermilion.sentinelAddresses" . }}/mymaster
{{- else -}}
{{ ternary "rediss" "redis" .Values.tls.enabled }}://node:@{{ include "vermilion.addresses" . }}
{{- end }}
{{- end }}

{{/* The volumes that all pods have, and their mounts. */}}
{{- define "vermilion.volumes" -}}
{{- if .Values.tls.enabled }}
- name: tls
  secret: {secretName: {{ quote .Values.tls.existingSecret }}}
{{- end }}
{{- range .Values.extraVolumes }}
- {{ toJson . }}
{{- end }}
{{- end }}

{{- define "vermilion.volumeMounts" -}}
{{- if .Values.tls.enabled }}
- {name: tls, mountPath: /tls, readOnly: true}
{{- end }}
{{- range .Values.extraVolumeMounts }}
- {{ toJson . }}
{{- end }}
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
