# Existing Redis nodes. The operator starts none. Their number and order cannot change.
# The addresses contain the namespace, here "default", because the operator connects from its own namespace.
apiVersion: holdfast.dev/v1alpha1
kind: RedisNodeSet
metadata:
  name: yours
spec:
  external:
    endpoints:
      - redis-0.redis.default.svc:6379
      - redis-1.redis.default.svc:6379
      - redis-2.redis.default.svc:6379
    credentialsSecret: redis-login
  # The nodes vote after twice this time. The default is one minute.
  maxLeaseDuration: 10s
---
apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata:
  name: billing
spec:
  nodeSet: yours
  leaseDuration: 3s
