{{- include "holdfast.values" . -}}
{{- /* By default, Cilium never matches a Kubernetes node with an ipBlock, so hostNetworkCIDRs alone would block the
operator. Each Redis pod already has a NetworkPolicy, so this policy only allows more. */}}
{{- if and .Values.operator.hostNetwork (.Capabilities.APIVersions.Has "cilium.io/v2/CiliumClusterwideNetworkPolicy") }}
apiVersion: cilium.io/v2
kind: CiliumClusterwideNetworkPolicy
metadata:
  name: holdfast-operator-to-redis
  labels:
    {{- include "holdfast.labels" . | nindent 4 }}
spec:
  endpointSelector:
    matchLabels:
      app.kubernetes.io/managed-by: holdfast
      app.kubernetes.io/name: holdfast-redis
  ingress:
    - fromEntities: [host, remote-node]
      toPorts:
        - ports:
            - port: "6379"
              protocol: TCP
{{- end }}
