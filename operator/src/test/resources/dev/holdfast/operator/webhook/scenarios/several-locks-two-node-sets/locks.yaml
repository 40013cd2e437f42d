apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata:
  name: payments
spec:
  mode: Leader
  leaseDuration: 10s
  lockDelay: 0s
---
apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata:
  name: reports
spec:
  mode: Leader
  nodeSet: archive
  leaseDuration: 10s
  lockDelay: 0s
---
apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata:
  name: audit
spec:
  mode: Leader
  leaseDuration: 10s
  lockDelay: 0s
---
apiVersion: holdfast.dev/v1alpha1
kind: RedisNodeSet
metadata:
  name: archive
spec:
  nodes: 3
  maxLeaseDuration: 60s
  tls: "Off"
