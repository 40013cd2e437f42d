# Each key has one holder at a time. If the holder crashes, its key is free after leaseDuration.
apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata:
  name: orders
spec:
  mode: Mutex
  leaseDuration: 3s
