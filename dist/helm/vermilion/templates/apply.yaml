{{- /*
No restart changes the users or settings of a Raft group, so this job does. Every revision has it, because a rollback
runs the hooks of the revision to which it returns. With OnDelete, it would wait for a pod that nothing replaces.
*/}}
{{- if and (eq .Values.mode "durable") (ne .Values.updateStrategy.type "OnDelete") }}
{{- $apply := list . "apply" }}
{{- $events := "post-upgrade,post-rollback" }}
{{- /* On old volumes, an installation continues a group instead of founding one. */}}
{{- if lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" (include "vermilion.fullname" .)) }}
{{- $events = print "post-install," $events }}
{{- end }}
{{- $hook := dict "helm.sh/hook" $events "helm.sh/hook-weight" "-1" "helm.sh/hook-output-log-policy" "hook-failed" }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "vermilion.metadata" (list . "-apply" $hook) | nindent 2 }}
spec:
  # The program tries again by itself.
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels:
        {{- include "vermilion.podLabels" $apply | nindent 8 }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      {{- include "vermilion.podSpec" $apply | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: apply
          {{- include "vermilion.container" . | nindent 10 }}
          command: {{ include "vermilion.applyCommand" . }}
          env:
            {{- include "vermilion.nodePassword" (list . "NODE_PASSWORD") | nindent 12 }}
          resources: {{ toJson .Values.apply.resources }}
          volumeMounts:
            {{- include "vermilion.volumeMounts" . | nindent 12 }}
      volumes:
        {{- include "vermilion.volumes" . | nindent 8 }}
{{- end }}
