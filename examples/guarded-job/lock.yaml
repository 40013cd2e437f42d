apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata:
  name: migrations
spec:
  mode: Mutex
  # The work goes on even if a restart of the sidecar takes ten seconds.
  leaseDuration: 20s
