# A cluster of three masters with one replica each:  kubectl apply -f cluster.yaml
# The Job at the end joins the six servers into a cluster, once. Clients connect to redis-cluster:6379.
apiVersion: v1
kind: ConfigMap
metadata:
  name: redis-cluster
data:
  redis.conf: |
    dir /data
    appendonly yes
    protected-mode no
    maxmemory 720mb
    cluster-enabled yes
    cluster-node-timeout 5000
    metrics-port 9121
    metrics-bind ""
---
apiVersion: v1
kind: Service
metadata:
  name: redis-cluster
spec:
  clusterIP: None
  publishNotReadyAddresses: true # node names must resolve before the cluster exists
  selector: {app: redis-cluster}
  ports: [{name: redis, port: 6379}, {name: bus, port: 16379}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: redis-cluster
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: redis-cluster}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: redis-cluster
spec:
  serviceName: redis-cluster
  replicas: 6
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: redis-cluster}
  template:
    metadata:
      labels: {app: redis-cluster}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 999, runAsGroup: 999, fsGroup: 999}
      terminationGracePeriodSeconds: 120
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            podAffinityTerm:
              topologyKey: kubernetes.io/hostname
              labelSelector: {matchLabels: {app: redis-cluster}}
      containers:
      - name: redis
        image: vermilion:0.1.0
        # A pod's IP address changes on every restart, so the node announces it to its peers. When all pods restart
        # at once, they find each other by their hostnames.
        command:
        - redis-server
        - /config/redis.conf
        - --cluster-announce-ip
        - $(POD_IP)
        - --cluster-announce-hostname
        - $(POD_NAME).redis-cluster.$(POD_NAMESPACE).svc
        env:
        - name: POD_IP
          valueFrom: {fieldRef: {fieldPath: status.podIP}}
        - name: POD_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - name: POD_NAMESPACE
          valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
        ports:
        - {name: redis, containerPort: 6379}
        - {name: bus, containerPort: 16379}
        - {name: metrics, containerPort: 9121}
        startupProbe:
          exec: {command: [redis-cli, -e, ping]}
          failureThreshold: 120
          periodSeconds: 5
        readinessProbe: # the cluster is up, and the node reaches a majority of the masters
          httpGet: {path: /ready, port: metrics}
          periodSeconds: 5
        livenessProbe:
          exec: {command: [redis-cli, ping]}
          failureThreshold: 5
          timeoutSeconds: 5
        resources:
          requests: {cpu: 500m, memory: 1Gi}
          limits: {memory: 1Gi}
        volumeMounts:
        - {name: data, mountPath: /data}
        - {name: config, mountPath: /config}
      volumes:
      - {name: config, configMap: {name: redis-cluster}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: 4Gi}}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: redis-cluster-create
spec:
  backoffLimit: 20 # the servers may take a while to start
  template:
    spec:
      restartPolicy: OnFailure
      containers:
      - name: create
        image: vermilion:0.1.0
        command:
        - redis-cli
        - --cluster
        - create
        - redis-cluster-0.redis-cluster:6379
        - redis-cluster-1.redis-cluster:6379
        - redis-cluster-2.redis-cluster:6379
        - redis-cluster-3.redis-cluster:6379
        - redis-cluster-4.redis-cluster:6379
        - redis-cluster-5.redis-cluster:6379
        - --cluster-replicas
        - "1"
        - --cluster-yes
