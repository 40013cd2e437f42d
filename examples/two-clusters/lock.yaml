# Apply this file unchanged in the clusters fra and dub, and in the third place ams. Write your own addresses first.
apiVersion: holdfast.dev/v1alpha1
kind: RedisNodeSet
metadata:
  name: eu
spec:
  # A new set starts after twice this time.
  maxLeaseDuration: 15s
  # With volumes, a node that restarts while a cluster is lost votes again at once.
  storage:
    size: 1Gi
  external:
    # These share the locks. ams only runs a node, and so breaks ties.
    clusters: [fra, dub]
    # The operator of each cluster runs the node of its name, behind a Service of type LoadBalancer.
    nodes:
      fra: {address: "redis.fra.example.com:6379", run: true}
      dub: {address: "redis.dub.example.com:6379", run: true}
      ams: {address: "redis.ams.example.com:6379", run: true}
    credentialsSecret: redis-login
    tls: Enabled
---
apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata:
  name: payments
spec:
  nodeSet: eu
  exposure:
    # It answers only in the holder's cluster.
    service:
      ports:
        - port: 80
          targetPort: 8080
