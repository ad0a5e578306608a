{{/*
Templates that take a component, such as server, sentinel or backup, are called with (list $ "server"). For the servers
of one StatefulSet, that is (list $ NAME "server").
*/}}

{{- define "vermilion.name" -}}
{{ default .Chart.Name .Values.nameOverride | trunc 63 | trimSuffix "-" }}
{{- end }}

{{/*
The name of the servers' StatefulSet, and the prefix of all other names. A StatefulSet's name can have 52 characters,
which leaves 43 before "-sentinel". A longer name ends with a hash, so that it stays unique.
*/}}
{{- define "vermilion.fullname" -}}
{{- $chart := include "vermilion.name" . }}
{{- $name := ternary .Release.Name (printf "%s-%s" .Release.Name $chart) (contains $chart .Release.Name) }}
{{- $name = default $name .Values.fullnameOverride | replace "." "-" }}
{{- if gt (len $name) 43 }}
{{- $name = printf "%s-%s" (trunc 36 $name | trimAll "-") (sha256sum $name | trunc 6) }}
{{- end }}
{{- $name }}
{{- end }}

{{/* The name of a component's workload. */}}
{{- define "vermilion.componentName" -}}
{{ include "vermilion.fullname" (first .) }}{{ if ne (last .) "server" }}-{{ last . }}{{ end }}
{{- end }}

{{/* The fully qualified name of the service with the given suffix: (list $ "-headless"). */}}
{{- define "vermilion.serviceHost" -}}
{{- $ := first . -}}
{{ include "vermilion.fullname" $ }}{{ last . }}.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}
{{- end }}

{{/* The number of servers in each StatefulSet. */}}
{{- define "vermilion.replicas" -}}
{{- if eq .Values.mode "standalone" }}1
{{- else if eq .Values.mode "cluster" }}{{ mul .Values.cluster.shards (include "vermilion.shardSize" .) }}
{{- else }}{{ int .Values.replicaCount }}
{{- end }}
{{- end }}

{{/* "true" if the servers are Raft groups that form a cluster. */}}
{{- define "vermilion.isDurableCluster" -}}
{{ if and (eq .Values.mode "durable") .Values.durable.shards }}true{{ end }}
{{- end }}

{{/* The names of the servers' StatefulSets, as a list in JSON. Each Raft group has its own, and is named after it. */}}
{{- define "vermilion.sets" -}}
{{- $names := list (include "vermilion.fullname" .) }}
{{- range untilStep 2 (add1 .Values.durable.shards | int) 1 }}
{{- $names = append $names (printf "%s-s%d" (first $names) .) }}
{{- end }}
{{- toJson $names }}
{{- end }}

{{/* The addresses of the servers of a StatefulSet, separated by commas: (list $ NAME). */}}
{{- define "vermilion.setAddresses" -}}
{{- $domain := include "vermilion.serviceHost" (list (first .) "-headless") }}
{{- range $i := until (include "vermilion.replicas" (first .) | int) }}
{{- if $i }},{{ end }}{{ last $ }}-{{ $i }}.{{ $domain }}:6379
{{- end }}
{{- end }}

{{/* The addresses of all servers, separated by commas. */}}
{{- define "vermilion.addresses" -}}
{{- range $i, $set := include "vermilion.sets" . | fromJsonArray }}
{{- if $i }},{{ end }}{{ include "vermilion.setAddresses" (list $ $set) }}
{{- end }}
{{- end }}

{{/* Selects all pods of the release. */}}
{{- define "vermilion.releaseLabels" -}}
app.kubernetes.io/name: {{ include "vermilion.name" . | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* Selects the pods of a component. */}}
{{- define "vermilion.selectorLabels" -}}
{{ include "vermilion.releaseLabels" (first .) }}
app.kubernetes.io/component: {{ last . }}
{{- if and (eq (len .) 3) (eq (first .).Values.mode "durable") }}
vermilion/group: {{ index . 1 }}
{{- end }}
{{- end }}

{{- define "vermilion.labels" -}}
{{ include "vermilion.releaseLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- with .Values.commonLabels }}
{{ toYaml . }}
{{- end }}
{{- end }}

{{/* The metadata of an object: (list $ SUFFIX), or (list $ SUFFIX ANNOTATIONS). */}}
{{- define "vermilion.metadata" -}}
{{- $ := first . -}}
name: {{ include "vermilion.fullname" $ }}{{ index . 1 }}
namespace: {{ $.Release.Namespace | quote }}
labels:
  {{- include "vermilion.labels" $ | nindent 2 }}
{{- with merge (dict) (slice . 2 | first | default (dict)) $.Values.commonAnnotations }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "vermilion.serviceAccountName" -}}
{{- $account := .Values.serviceAccount }}
{{- $account.name | default (ternary (include "vermilion.fullname" .) "default" $account.create) }}
{{- end }}

{{/* The number of bytes in a Kubernetes quantity, such as 1.5Gi, 500M or 2e9. */}}
{{- define "vermilion.bytes" -}}
{{- $text := toString . }}
{{- $number := regexFind `^\+?([0-9]+\.?[0-9]*|\.[0-9]+)([eE][-+]?[0-9]+)?` $text }}
{{- $units := dict "" 1 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "E" 1e18
  "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 "Ei" 0x1p60 }}
{{- $unit := get $units (trimPrefix $number $text) }}
{{- if not (and $number $unit) }}
{{- fail (printf "%q is not a quantity such as 512Mi or 2G" $text) }}
{{- end }}
{{- mulf $number $unit | int64 }}
{{- end }}

{{/* The default of maxmemory. The limit must cover 1.4 times maxmemory plus 60 MiB; see docs/operations/tuning.md. */}}
{{- define "vermilion.maxmemory" -}}
{{- with dig "limits" "memory" "" (.Values.resources | default (dict)) }}
{{- $limit := div (include "vermilion.bytes" .) 1048576 }}
{{- if lt $limit 96 }}
{{- fail (printf "resources.limits.memory is %v, but a server needs at least 96Mi" .) }}
{{- end }}
{{- div (mul (sub $limit 60) 10) 14 }}mb
{{- else }}0{{ end }}
{{- end }}

{{- define "vermilion.backupClaim" -}}
{{ tpl (.Values.backup.persistence.existingClaim | default "") . | default (include "vermilion.componentName" (list . "backup")) }}
{{- end }}

{{/* A Service for clients: (list $ SUFFIX VALUES SELECTOR TARGET_PORT). */}}
{{- define "vermilion.clientService" -}}
{{- $values := index . 2 -}}
apiVersion: v1
kind: Service
metadata:
  {{- include "vermilion.metadata" (list (first .) (index . 1) $values.annotations) | nindent 2 }}
spec:
  {{- omit $values "port" "nodePort" "annotations" | toYaml | nindent 2 }}
  selector:
    {{- include "vermilion.selectorLabels" (index . 3) | nindent 4 }}
  ports:
    - name: tcp-redis
      appProtocol: tcp
      port: {{ $values.port }}
      targetPort: {{ last . }}
      {{- with $values.nodePort }}
      nodePort: {{ . }}
      {{- end }}
{{- end }}
