apiVersion: v1
kind: Pod
metadata:
  generateName: till-7d4b9-
  labels:
    app: till
    holdfast.dev/inject: "true"
  annotations:
    holdfast.dev/locks: orders,jobs
  ownerReferences:
    - apiVersion: apps/v1
      kind: ReplicaSet
      name: till-7d4b9
      uid: 0d5f3f7e-3a10-4f0e-8a43-0c6d3cf4d2a1
      controller: true
      blockOwnerDeletion: true
spec:
  containers:
    - name: till
      image: shop/till:1
