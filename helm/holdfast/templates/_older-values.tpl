{{/* Reads the former names of renamed values, which stored values files and Helm releases still have. A former name
takes effect as long as the current name has its default value. */}}

{{- define "holdfast.secretPropagationTimeout" -}}
{{- $timeout := .Values.operator.secretPropagationTimeout -}}
{{ eq $timeout "5m" | ternary .Values.operator.secretsArriveWithin "" | default $timeout }}
{{- end -}}

{{/* The spec of the cluster-wide node set as JSON: clusterNodeSet merged over defaultNodeSet. */}}
{{- define "holdfast.clusterNodeSet" -}}
{{- $older := .Values.defaultNodeSet | default dict -}}
{{- $spec := mergeOverwrite (deepCopy $older) (omit .Values.clusterNodeSet "enabled" "trustWallClocks") -}}
{{- if and $older.nodes (eq (int $spec.nodes) 3) -}}
{{- $_ := set $spec "nodes" $older.nodes -}}
{{- end -}}
{{ toJson $spec }}
{{- end -}}

{{/* Maps a former alert name to its current name. */}}
{{- define "holdfast.alertName" -}}
{{- $renamed := dict
  "HoldfastTwoHolders" "HoldfastTooManyHolders"
  "HoldfastLeaseExpired" "HoldfastLeaseLost"
  "HoldfastClockAdmission" "HoldfastClockRecovery" -}}
{{ get $renamed . | default . }}
{{- end -}}
