{{- with .Values.metrics.podMonitor }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "vermilion.monitoringMetadata" (list $ "" .) | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "vermilion.releaseLabels" $ | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      {{- with .interval }}
      interval: {{ . | quote }}
      {{- end }}
      relabelings:
        - action: replace
          targetLabel: job
          replacement: {{ include "vermilion.job" $ | quote }}
        # A pod keeps its name when it is replaced, but not its address.
        - action: replace
          targetLabel: instance
          sourceLabels: [__meta_kubernetes_pod_name]
{{- end }}
{{- end }}
