apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata:
  name: printers
spec:
  mode: Mutex
  # This is long, to show that the next pod does not wait until the lease expires.
  leaseDuration: 60s
