# A Raft group of three nodes (the durable mode), which never loses an acknowledged write:
#
#   kubectl create secret generic redis-group --from-literal=password="$(openssl rand -hex 24)"
#   kubectl apply -f group.yaml
#
# Clients connect to redis://default:PASSWORD@redis-group:6379. See docs/durability-operations.md before you scale it.
apiVersion: v1
kind: ConfigMap
metadata:
  name: redis-group
data:
  redis.conf: |
    dir /data
    save ""
    maxmemory 640mb
    raft-group redis-group
    raft-nodes redis-group-0.redis-nodes:6379 redis-group-1.redis-nodes:6379 redis-group-2.redis-nodes:6379
    raft-proxy-port 6380
    metrics-port 9121
    metrics-bind ""
---
# For clients. Every pod relays the connections on its proxy port to the leader.
apiVersion: v1
kind: Service
metadata:
  name: redis-group
spec:
  selector: {app: redis-group}
  ports: [{name: redis, port: 6379, targetPort: proxy}]
---
# Gives the pods their names in raft-nodes.
apiVersion: v1
kind: Service
metadata:
  name: redis-nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true # a node is ready only after it has reached the others
  selector: {app: redis-group}
  ports: [{name: redis, port: 6379}, {name: bus, port: 16379}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: redis-group
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: redis-group}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: redis-group
spec:
  serviceName: redis-nodes
  replicas: 3
  podManagementPolicy: Parallel # the first pod cannot become ready alone; updates still replace one pod at a time
  selector:
    matchLabels: {app: redis-group}
  template:
    metadata:
      labels: {app: redis-group}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 999, runAsGroup: 999, fsGroup: 999}
      affinity:
        podAntiAffinity: # two nodes on one machine would be a majority that fails together
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: kubernetes.io/hostname
            labelSelector: {matchLabels: {app: redis-group}}
      containers:
      - name: redis
        image: vermilion:0.1.0
        command: [redis-server, /config/redis.conf, --requirepass, $(REDISCLI_AUTH)]
        env:
        - name: REDISCLI_AUTH
          valueFrom:
            secretKeyRef: {name: redis-group, key: password}
        ports:
        - {name: redis, containerPort: 6379}
        - {name: proxy, containerPort: 6380}
        - {name: bus, containerPort: 16379}
        - {name: metrics, containerPort: 9121}
        readinessProbe: # the node votes and has caught up
          httpGet: {path: /ready, port: metrics}
          periodSeconds: 2
          failureThreshold: 3 # outlasts an election
        livenessProbe: # without -e, so that a node that is loading a snapshot counts as alive
          exec: {command: [redis-cli, ping]}
          failureThreshold: 5
          timeoutSeconds: 5
        lifecycle:
          preStop: # lets the service stop sending new connections first; requires Kubernetes 1.30
            sleep: {seconds: 5}
        resources:
          requests: {cpu: 500m, memory: 1Gi}
          limits: {memory: 1Gi}
        volumeMounts:
        - {name: data, mountPath: /data}
        - {name: config, mountPath: /config}
      volumes:
      - {name: config, configMap: {name: redis-group}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: 4Gi}}
