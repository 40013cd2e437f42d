apiVersion: v1
kind: Pod
metadata:
  generateName: nightly-
  labels:
    holdfast.dev/inject: "true"
  annotations:
    holdfast.dev/locks: nightly
    holdfast.dev/start: WhenHeld
    holdfast.dev/on-lost: Stop
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 5
  containers:
    - name: work
      image: shop/nightly:1
