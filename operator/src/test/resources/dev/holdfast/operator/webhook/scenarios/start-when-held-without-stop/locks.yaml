apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata:
  name: nightly
spec:
  mode: Leader
  leaseDuration: 10s
  lockDelay: 0s
