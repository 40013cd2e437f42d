# Allows the eviction of one Redis node at a time, and only while all others vote. A Redis pod is Ready only while it votes.
apiVersion: policy/v1
kind: PodDisruptionBudget
spec:
  maxUnavailable: 1
  # A pod that is not Ready can always be evicted.
  unhealthyPodEvictionPolicy: AlwaysAllow
