# Its leader writes the reports.
apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata:
  name: reports
spec: {}
---
# Each order is a key of this lock.
apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata:
  name: orders
spec:
  mode: Mutex
---
# Each task of ShedLock is a key of this lock. Only the profile "shedlock" uses it.
apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata:
  name: jobs
spec:
  mode: Mutex
