apiVersion: v1
kind: Pod
metadata:
  generateName: nightly-
  labels:
    app: till
    holdfast.dev/inject: "true"
  annotations:
    holdfast.dev/locks: nightly
    holdfast.dev/start: WhenHeld
  ownerReferences:
    - apiVersion: batch/v1
      kind: Job
      name: till-7d4b9
      uid: 0d5f3f7e-3a10-4f0e-8a43-0c6d3cf4d2a1
      controller: true
      blockOwnerDeletion: true
spec:
  restartPolicy: Never
  activeDeadlineSeconds: 3600
  containers:
    - name: report
      image: shop/report:1
      command: ["/bin/report", "--all"]
