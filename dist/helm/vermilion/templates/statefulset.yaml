{{- include "vermilion.validate" . }}
{{- $server := list . "server" }}
{{- $state := dict "vermilion/mode" .Values.mode "vermilion/tls" (toString .Values.tls.enabled) }}
{{- $failsOver := has .Values.mode (list "sentinel" "cluster") }}
{{- if eq .Values.mode "cluster" }}
{{- $_ := set $state "vermilion/replicas-per-shard" (toString .Values.cluster.replicasPerShard) }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "vermilion.metadata" (list . "" $state) | nindent 2 }}
spec:
  serviceName: {{ include "vermilion.fullname" . }}-headless
  replicas: {{ include "vermilion.replicas" . }}
  # The first pod cannot become ready alone. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  updateStrategy:
    type: {{ .Values.updateStrategy.type }}
  selector:
    matchLabels:
      {{- include "vermilion.selectorLabels" $server | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "vermilion.podLabels" $server | nindent 8 }}
      annotations:
        checksum/config: {{ include "vermilion.config" . | sha256sum }}
        checksum/auth: {{ include "vermilion.authChecksum" . }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "vermilion.podSpec" $server | nindent 6 }}
      initContainers:
        - {{- include "vermilion.authContainer" . | nindent 10 }}
        {{- if ne .Values.mode "durable" }}
        - {{- include "vermilion.appendonlyContainer" . | nindent 10 }}
        {{- end }}
      containers:
        - name: server
          {{- include "vermilion.container" . | nindent 10 }}
          {{- if ne .Values.mode "standalone" }}
          command:
            {{- include "vermilion.podCommand" $server | nindent 12 }}
          {{- else }}
          command: [redis-server, /config/redis.conf]
          {{- end }}
          env:
            {{- include "vermilion.env" . | nindent 12 }}
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            {{- with .Values.extraEnvVars }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: redis, containerPort: 6379}
            - {name: metrics, containerPort: 9121}
            {{- if $failsOver }}
            - {name: ready, containerPort: 9122}
            {{- end }}
            {{- if eq .Values.mode "durable" }}
            - {name: proxy, containerPort: 6380}
            {{- end }}
            {{- if has .Values.mode (list "durable" "cluster") }}
            - {name: bus, containerPort: 16379}
            {{- end }}
          startupProbe:
            httpGet: {path: /healthz, port: metrics}
            {{- toYaml .Values.startupProbe | nindent 12 }}
          readinessProbe:
            httpGet:
              path: {{ ternary "/healthz" "/ready" (eq .Values.mode "standalone") }}
              port: {{ ternary "ready" "metrics" $failsOver }}
            {{- toYaml .Values.readinessProbe | nindent 12 }}
          livenessProbe:
            # Any reply counts, so that a server is not killed while it loads data, runs a slow script or yields to a
            # replica.
            exec:
              command: {{ append (include "vermilion.cli" . | fromJsonArray) "ping" | toJson }}
            {{- toYaml .Values.livenessProbe | nindent 12 }}
          {{- if ne .Values.mode "standalone" }}
          lifecycle:
            # Lets the service stop sending new connections first.
            preStop:
              sleep: {seconds: 5}
          {{- end }}
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /config, readOnly: true}
            - {name: secrets, mountPath: /secrets, readOnly: true}
            {{- include "vermilion.volumeMounts" . | nindent 12 }}
      volumes:
        - name: config
          configMap: {name: {{ include "vermilion.fullname" . }}}
        - name: secrets
          emptyDir: {medium: Memory}
        {{- if not .Values.persistence.enabled }}
        - name: data
          emptyDir: {}
        {{- end }}
        {{- include "vermilion.volumes" . | nindent 8 }}
  {{- if .Values.persistence.enabled }}
  volumeClaimTemplates:
    - metadata:
        name: data
        labels:
          {{- pick $state "vermilion/mode" "vermilion/replicas-per-shard" | toYaml | nindent 10 }}
        {{- with .Values.persistence.annotations }}
        annotations: {{ toJson . }}
        {{- end }}
      spec:
        {{- include "vermilion.claimSpec" .Values.persistence | nindent 8 }}
  {{- end }}
