apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata:
  name: payments
spec:
  mode: Leader
  leaseDuration: 30s
  lockDelay: 0s
