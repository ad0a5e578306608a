{{- include "vermilion.validate" . }}
{{- $state := dict "vermilion/mode" .Values.mode "vermilion/tls" (toString .Values.tls.enabled) }}
{{- if eq .Values.mode "cluster" }}
{{- $_ := set $state "vermilion/replicas-per-shard" (toString .Values.cluster.replicasPerShard) }}
{{- end }}
{{- $fullname := include "vermilion.fullname" . }}
{{- range $name := include "vermilion.sets" . | fromJsonArray }}
{{- $server := list $ $name "server" }}
{{- $template := include "vermilion.serverPod" $server }}
{{- $annotations := dict "vermilion/template" (sha256sum $template) }}
{{- $annotations = merge $annotations (ternary $state (dict) (eq $name $fullname)) }}
{{- include "vermilion.validateRollout" (list $ $name (sha256sum $template)) }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "vermilion.metadata" (list $ (trimPrefix $fullname $name) $annotations) | nindent 2 }}
spec:
  serviceName: {{ $fullname }}-headless
  replicas: {{ include "vermilion.replicas" $ }}
  # The first pod cannot become ready alone. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  updateStrategy:
    type: {{ $.Values.updateStrategy.type }}
  selector:
    matchLabels:
      {{- include "vermilion.selectorLabels" $server | nindent 6 }}
  template:
    {{- $template | nindent 4 }}
  {{- if and $.Values.persistence.enabled (not $.Values.persistence.existingClaim) }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        labels:
          {{- pick $state "vermilion/mode" "vermilion/replicas-per-shard" | toYaml | nindent 10 }}
        {{- with $.Values.persistence.annotations }}
        annotations: {{ toJson . }}
        {{- end }}
      spec:
        {{- include "vermilion.claimSpec" $.Values.persistence | nindent 8 }}
  {{- end }}
{{- end }}
