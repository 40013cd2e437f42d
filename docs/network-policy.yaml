apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: holdfast-sidecars
spec:
  podSelector:
    matchLabels:
      holdfast.dev/inject: "true"
  policyTypes: [Ingress, Egress]
  egress:
    # Redis nodes, also those in the operator's namespace.
    - to:
        - namespaceSelector: {}
          podSelector:
            matchExpressions:
              - key: holdfast.dev/node-set
                operator: Exists
      ports:
        - port: 6379
    # DNS.
    - ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
        - port: 5353 # OpenShift
          protocol: UDP
        - port: 5353
          protocol: TCP
    # The API server. Add its addresses as ipBlock if you know them.
    - ports:
        - port: 443
        - port: 6443
  ingress:
    # Prometheus and kubelets.
    - ports:
        - port: 4041
        - port: 14041 # in pods that use port 4040 or 4041 themselves
