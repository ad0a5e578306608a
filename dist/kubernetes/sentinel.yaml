# A master with two replicas, and three Sentinels for automatic failover:  kubectl apply -f sentinel.yaml
# Clients get the address of the master "mymaster" from the Sentinels at sentinel:26379.
#
# Servers and Sentinels save their state by rewriting their configuration files. An init container therefore gives
# each pod a writable copy on its first start.
apiVersion: v1
kind: ConfigMap
metadata:
  name: redis
data:
  redis.conf: |
    dir /data
    appendonly yes
    protected-mode no
    maxmemory 720mb
  sentinel.conf: |
    dir /data
    sentinel resolve-hostnames yes
    sentinel announce-hostnames yes
    sentinel monitor mymaster redis-0.redis 6379 2
    sentinel down-after-milliseconds mymaster 5000
    sentinel failover-timeout mymaster 60000
  first-start.sh: |
    set -e
    cd /data
    case $HOSTNAME in
    redis-*)
      [ ! -e redis.conf ] || exit 0
      cp /config/redis.conf new.conf
      echo "replica-announce-ip $HOSTNAME.redis" >>new.conf
      [ "$HOSTNAME" = redis-0 ] || echo "replicaof redis-0.redis 6379" >>new.conf
      mv new.conf redis.conf
      ;;
    sentinel-*)
      [ ! -e sentinel.conf ] || exit 0
      cp /config/sentinel.conf new.conf
      echo "sentinel announce-ip $HOSTNAME.sentinel" >>new.conf
      mv new.conf sentinel.conf
      ;;
    esac
---
apiVersion: v1
kind: Service
metadata:
  name: redis
spec:
  clusterIP: None
  publishNotReadyAddresses: true # replicas resolve the master's name before it is ready
  selector: {app: redis}
  ports: [{name: redis, port: 6379}]
---
apiVersion: v1
kind: Service
metadata:
  name: sentinel
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: sentinel}
  ports: [{name: sentinel, port: 26379}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: redis
spec:
  serviceName: redis
  replicas: 3
  selector:
    matchLabels: {app: redis}
  template:
    metadata:
      labels: {app: redis}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 999, runAsGroup: 999, fsGroup: 999}
      terminationGracePeriodSeconds: 120
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            podAffinityTerm:
              topologyKey: kubernetes.io/hostname
              labelSelector: {matchLabels: {app: redis}}
      initContainers:
      - name: first-start
        image: busybox
        command: [sh, /config/first-start.sh]
        volumeMounts: &mounts
        - {name: data, mountPath: /data}
        - {name: config, mountPath: /config}
      containers:
      - name: redis
        image: vermilion:0.1.0
        command: [redis-server, /data/redis.conf]
        ports: [{name: redis, containerPort: 6379}]
        startupProbe:
          exec: {command: [redis-cli, -e, ping]}
          failureThreshold: 120
          periodSeconds: 5
        readinessProbe:
          exec: {command: [redis-cli, -e, ping]}
          periodSeconds: 5
        livenessProbe:
          exec: {command: [redis-cli, ping]}
          failureThreshold: 5
          timeoutSeconds: 5
        resources:
          requests: {cpu: 500m, memory: 1Gi}
          limits: {memory: 1Gi}
        volumeMounts: *mounts
      volumes:
      - {name: config, configMap: {name: redis}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: 4Gi}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: sentinel
spec:
  serviceName: sentinel
  replicas: 3
  selector:
    matchLabels: {app: sentinel}
  template:
    metadata:
      labels: {app: sentinel}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 999, runAsGroup: 999, fsGroup: 999}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            podAffinityTerm:
              topologyKey: kubernetes.io/hostname
              labelSelector: {matchLabels: {app: sentinel}}
      initContainers:
      - name: first-start
        image: busybox
        command: [sh, /config/first-start.sh]
        volumeMounts: &sentinelMounts
        - {name: data, mountPath: /data}
        - {name: config, mountPath: /config}
      containers:
      - name: sentinel
        image: vermilion:0.1.0
        command: [redis-sentinel, /data/sentinel.conf]
        ports: [{name: sentinel, containerPort: 26379}]
        readinessProbe:
          exec: {command: [redis-cli, -p, "26379", -e, ping]}
          periodSeconds: 5
        livenessProbe:
          exec: {command: [redis-cli, -p, "26379", ping]}
          failureThreshold: 5
          timeoutSeconds: 5
        resources:
          requests: {cpu: 50m, memory: 64Mi}
          limits: {memory: 64Mi}
        volumeMounts: *sentinelMounts
      volumes:
      - {name: config, configMap: {name: redis}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources: {requests: {storage: 100Mi}}
