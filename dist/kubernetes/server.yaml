# A single server with persistence:  kubectl apply -f server.yaml
# Load or push the image from vermilion-VERSION-image-amd64.tar; see docs/install.md.
apiVersion: v1
kind: ConfigMap
metadata:
  name: redis
data:
  redis.conf: |
    dir /data
    appendonly yes
    protected-mode no
    # The container's limit must be at least 1.3 times this plus 30 MiB; see docs/tuning.md.
    maxmemory 720mb
---
apiVersion: v1
kind: Service
metadata:
  name: redis
spec:
  clusterIP: None
  selector: {app: redis}
  ports: [{name: redis, port: 6379}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: redis
spec:
  serviceName: redis
  selector:
    matchLabels: {app: redis}
  template:
    metadata:
      labels: {app: redis}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 999, runAsGroup: 999, fsGroup: 999}
      terminationGracePeriodSeconds: 120 # time for the final save
      containers:
      - name: redis
        image: vermilion:0.1.0
        command: [redis-server, /config/redis.conf]
        ports: [{name: redis, containerPort: 6379}]
        # Allow ten minutes for loading. Meanwhile PING returns an error, which -e turns into exit status 1.
        startupProbe:
          exec: {command: [redis-cli, -e, ping]}
          failureThreshold: 120
          periodSeconds: 5
        readinessProbe:
          exec: {command: [redis-cli, -e, ping]}
          periodSeconds: 5
        # Any reply counts as alive, so that a slow script (BUSY) does not get the server killed.
        livenessProbe:
          exec: {command: [redis-cli, ping]}
          failureThreshold: 5
          timeoutSeconds: 5
        securityContext: {readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
        resources:
          requests: {cpu: 500m, memory: 1Gi}
          limits: {memory: 1Gi}
        volumeMounts:
        - {name: data, mountPath: /data}
        - {name: config, mountPath: /config}
      volumes:
      - {name: config, configMap: {name: redis}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: 4Gi}}
