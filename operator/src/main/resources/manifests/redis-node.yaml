# One Redis node of a node set. The operator adds the names, the labels, the image and the other settings of the
# RedisNodeSet. Its spec.scheduling sets the node selector, the tolerations and the priority class, so they have no effect
# here. PodPlatformSettings keeps the pod on Linux and out of service meshes.
apiVersion: apps/v1
kind: StatefulSet
spec:
  replicas: 1
  # The operator replaces the pods one at a time. With rolling updates, a change of the set would restart all Redis nodes at
  # once.
  updateStrategy:
    type: OnDelete
  # Volumes are deleted with the set, because their data is useless for a new set, even if it has the same name.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Delete
    whenScaled: Retain
  # Only for a set with spec.storage, which supplies the size and the StorageClass.
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
  template:
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 5
      # The operator sets this condition when the node votes. Until then, the disruption budget protects the other
      # nodes, even while the operator is down.
      readinessGates:
        - conditionType: holdfast.dev/votes
      securityContext:
        runAsNonRoot: true
        # The images of Redis and Valkey do not set a numeric user, which runAsNonRoot needs. OpenShift assigns one
        # instead.
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        seccompProfile:
          type: RuntimeDefault
      # SpreadRule completes these, and expects the constraint for Kubernetes nodes first.
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
      containers:
        - name: redis
          imagePullPolicy: IfNotPresent
          # A Redis node with storage loads its append-only file and ignores functions.rdb. So at the first start, the
          # command copies functions.rdb to be the initial append-only file, which Redis then moves to appendonlydir.
          # Without storage, the copy has no effect. The server's binary is valkey-server or redis-server, depending on the
          # image. With storage, redis-storage.sh runs first.
          command:
            - sh
            - -c
            - |-
              [ -e /data/appendonlydir ] ||
                { cp /etc/holdfast-redis/functions.rdb /data/new && mv /data/new /data/appendonly.aof; } 2>/dev/null
              exec "$(command -v valkey-server || command -v redis-server)" /etc/holdfast-redis/redis.conf
          ports:
            - name: redis
              containerPort: 6379
              protocol: TCP
          startupProbe:
            tcpSocket:
              port: redis
            periodSeconds: 1
            timeoutSeconds: 1
            failureThreshold: 120
          readinessProbe:
            tcpSocket:
              port: redis
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          livenessProbe:
            tcpSocket:
              port: redis
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: configuration
              mountPath: /etc/holdfast-redis
              readOnly: true
            # Only for a set with storage.
            - name: data
              mountPath: /data
      volumes:
        - name: configuration
          projected: {}
