apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata:
  name: nightly
spec:
  mode: Shards
  shards: 16
  leaseDuration: 10s
  lockDelay: 0s
