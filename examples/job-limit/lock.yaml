apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata:
  name: report-jobs
spec:
  holders: 3
  # Twice the time that the kubelet needs to end a pod with a grace period of 5 s.
  leaseDuration: 30s
