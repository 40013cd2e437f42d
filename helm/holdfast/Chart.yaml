apiVersion: v2
name: holdfast
description: Leader election and locks for Kubernetes, on Redis with the Redlock algorithm.
type: application
# A test checks that both equal the version in the project's pom.xml.
version: 0.1.0-SNAPSHOT
appVersion: 0.1.0-SNAPSHOT
# Required by ValidatingAdmissionPolicy v1 and by native sidecars.
kubeVersion: ">=1.30.0-0"
keywords:
  - leader-election
  - distributed-lock
  - redlock
  - redis
  - valkey
annotations:
  artifacthub.io/category: integration-delivery
  artifacthub.io/license: Apache-2.0
  artifacthub.io/operator: "true"
  artifacthub.io/operatorCapabilities: Deep Insights
  # A test compares these three with the CRDs, the examples and the values.
  artifacthub.io/crds: |
    - kind: DistributedLock
      version: v1alpha1
      name: distributedlocks.holdfast.dev
      displayName: Distributed lock
      description: A lock for leader election, or with keys that applications acquire on demand.
    - kind: RedisNodeSet
      version: v1alpha1
      name: redisnodesets.holdfast.dev
      displayName: Redis node set
      description: Independent Redis masters that vote on locks, created by the operator or by you.
  artifacthub.io/crdsExamples: |
    - apiVersion: holdfast.dev/v1alpha1
      kind: DistributedLock
      metadata:
        name: payments
      spec:
        mode: Leader
        leaseDuration: 3s
        exposure:
          service:
            ports:
              - port: 80
                targetPort: 8080
  artifacthub.io/images: |
    - name: operator
      image: ghcr.io/holdfast-dev/operator:0.1.0-SNAPSHOT
    - name: sidecar
      image: ghcr.io/holdfast-dev/sidecar:0.1.0-SNAPSHOT
    - name: redis
      image: docker.io/valkey/valkey:8.1-alpine
