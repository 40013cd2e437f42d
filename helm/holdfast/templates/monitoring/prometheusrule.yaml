{{- include "holdfast.values" . -}}
{{- with .Values.monitoring.prometheusRule }}
{{- if .enabled }}
{{- $values := . }}
{{- $source := "https://github.com/holdfast-dev/holdfast/blob/main/docs/runbook.md" }}
{{- $file := $.Files.Get "files/alerts.yaml" | replace $source .runbooks | fromYaml }}
{{- $known := list }}
{{- range $file.groups }}
{{- range .rules }}
{{- $known = append $known .alert }}
{{- end }}
{{- end }}
{{- $without := list }}
{{- range .withoutAlerts }}
{{- $without = append $without (include "holdfast.alertName" .) }}
{{- if not (has (last $without) $known) }}
{{- fail (printf "monitoring.prometheusRule.withoutAlerts: %s is not one of %s" . (join ", " $known)) }}
{{- end }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: holdfast
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- with .labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    {{- include "holdfast.labelsBeside" (list $ .labels) | nindent 4 }}
spec:
  groups:
    {{- range $file.groups }}
    {{- $rules := list }}
    {{- range .rules }}
    {{- if not (has .alert $without) }}
    {{- $rules = append $rules (merge (dict "labels" (merge (dict) .labels (default dict $values.alertLabels))) .) }}
    {{- end }}
    {{- end }}
    {{- if $rules }}
    - name: {{ .name }}
      rules:
        {{- toYaml $rules | nindent 8 }}
    {{- end }}
    {{- end }}
{{- end }}
{{- end }}
