# Three Redis nodes that accept only TLS, which is the default.
apiVersion: holdfast.dev/v1alpha1
kind: RedisNodeSet
metadata:
  name: encrypted
spec:
  nodes: 3
  maxLeaseDuration: 5s
---
apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata:
  name: statements
spec:
  nodeSet: encrypted
  leaseDuration: 3s
