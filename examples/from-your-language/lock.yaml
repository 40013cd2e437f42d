# worker.* uses this lock. One pod at a time holds it and works.
apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata:
  name: reports
spec:
  mode: Leader
  leaseDuration: 3s
---
# keyed.* uses this lock. All pods work, but only one at a time on each key.
apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata:
  name: orders
spec:
  mode: Mutex
  leaseDuration: 3s
