# Injected pods and the operator can reach the Redis nodes of a set. The Redis nodes cannot open connections.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
spec:
  policyTypes: [Ingress, Egress]
  ingress:
    - ports:
        - port: 6379
          protocol: TCP
      from:
        - podSelector:
            matchLabels:
              holdfast.dev/inject: "true"
        # The operator adds a selector for its own namespace.
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: holdfast
              app.kubernetes.io/component: operator
