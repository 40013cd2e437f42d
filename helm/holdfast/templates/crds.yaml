{{- include "holdfast.values" . -}}
{{- if .Values.crds.enabled }}
{{- range $path, $_ := .Files.Glob "files/crds/*.yml" }}
{{- $crd := $.Files.Get $path | fromYaml }}
{{- /* Keep the CRDs on uninstall. Otherwise Kubernetes would delete all locks and node sets. */}}
{{- $annotations := merge (dict "helm.sh/resource-policy" "keep") ($crd.metadata.annotations | default dict) }}
{{- $labels := merge (include "holdfast.labels" $ | fromYaml) ($crd.metadata.labels | default dict) }}
{{- $metadata := merge (dict "annotations" $annotations "labels" $labels) $crd.metadata }}
---
{{ merge (dict "metadata" $metadata) $crd | toYaml }}
{{- end }}
{{- end }}
