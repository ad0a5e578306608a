apiVersion: v1
kind: Service
metadata:
  {{- include "vermilion.metadata" (list . "" .Values.service.annotations) | nindent 2 }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "vermilion.selectorLabels" (list . "server") | nindent 4 }}
  ports:
    - name: redis
      port: {{ .Values.service.port }}
      targetPort: {{ ternary "proxy" "redis" (eq .Values.mode "durable") }}
---
# Gives the pods their names. They have to find each other before they can become ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "vermilion.metadata" (list . "-headless") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "vermilion.selectorLabels" (list . "server") | nindent 4 }}
  ports:
    - name: redis
      port: 6379
