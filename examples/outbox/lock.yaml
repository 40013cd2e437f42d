# The senders divide the customers among them. Each shard has one owner, so each customer's messages stay in order.
apiVersion: holdfast.dev/v1alpha1
kind: DistributedLock
metadata:
  name: orders
spec:
  mode: Shards
  shards: 16
