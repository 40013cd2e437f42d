# Each nightly job is a key of this lock.
apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata:
  name: jobs
spec:
  mode: Mutex
