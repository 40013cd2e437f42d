apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata:
  name: orders
spec:
  mode: Shards
  shards: 16
  leaseDuration: 10s
  lockDelay: 0s
---
apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata:
  name: jobs
spec:
  mode: Mutex
  leaseDuration: 10s
  lockDelay: 0s
