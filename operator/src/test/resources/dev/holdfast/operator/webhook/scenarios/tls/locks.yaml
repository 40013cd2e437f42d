apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata:
  name: payments
spec:
  mode: Leader
  nodeSet: secure
  leaseDuration: 10s
  lockDelay: 0s
---
apiVersion: holdfast.dev/v1alpha1
kind: RedisNodeSet
metadata:
  name: secure
spec:
  nodes: 3
  maxLeaseDuration: 60s
  tls: "On"
