apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata:
  name: payments
spec:
  mode: Leader
  nodeSet: outside
  leaseDuration: 10s
  lockDelay: 0s
---
apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata:
  name: reports
spec:
  mode: Leader
  nodeSet: open
  leaseDuration: 10s
  lockDelay: 0s
---
apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata:
  name: audit
spec:
  mode: Leader
  nodeSet: sealed
  leaseDuration: 10s
  lockDelay: 0s
---
apiVersion: holdfast.dev/v1alpha1
kind: RedisNodeSet
metadata:
  name: outside
spec:
  nodes: 3
  maxLeaseDuration: 60s
  tls: "Off"
  external:
    endpoints: [redis.example.com:6379]
    credentialsSecret: redis-login
---
apiVersion: holdfast.dev/v1alpha1
kind: RedisNodeSet
metadata:
  name: open
spec:
  nodes: 3
  maxLeaseDuration: 60s
  tls: "Off"
  external:
    endpoints: [open.example.com:6379]
---
apiVersion: holdfast.dev/v1alpha1
kind: RedisNodeSet
metadata:
  name: sealed
spec:
  nodes: 3
  maxLeaseDuration: 60s
  tls: "Off"
  external:
    endpoints: [sealed.example.com:6379]
    credentialsSecret: sealed-login
    tls: "On"
