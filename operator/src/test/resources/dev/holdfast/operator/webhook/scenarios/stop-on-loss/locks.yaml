apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata:
  name: nightly
spec:
  leaseDuration: 60s
