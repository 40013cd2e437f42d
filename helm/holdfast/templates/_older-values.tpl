{{/* Values that have an older name. The older name applies as long as today's has its default. */}}

{{- define "holdfast.secretPropagationTimeout" -}}
{{- $timeout := .Values.operator.secretPropagationTimeout -}}
{{ eq $timeout "5m" | ternary .Values.operator.secretsArriveWithin "" | default $timeout }}
{{- end -}}

{{/* The spec of the cluster's node set, as JSON. */}}
{{- define "holdfast.clusterNodeSet" -}}
{{- $older := .Values.defaultNodeSet | default dict -}}
{{- $spec := mergeOverwrite (deepCopy $older) (omit .Values.clusterNodeSet "enabled" "trustWallClocks") -}}
{{- if and $older.nodes (eq (int $spec.nodes) 3) -}}
{{- $_ := set $spec "nodes" $older.nodes -}}
{{- end -}}
{{ toJson $spec }}
{{- end -}}

{{/* Today's name of an alert. */}}
{{- define "holdfast.alertName" -}}
{{- $renamed := dict
  "HoldfastTwoHolders" "HoldfastTooManyHolders"
  "HoldfastLeaseExpired" "HoldfastLeaseLost"
  "HoldfastClockAdmission" "HoldfastClockRecovery" -}}
{{ get $renamed . | default . }}
{{- end -}}
