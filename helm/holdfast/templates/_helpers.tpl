{{/* Selects the operator's pods. */}}
{{- define "holdfast.selector" -}}
app.kubernetes.io/name: holdfast
app.kubernetes.io/component: operator
{{- end -}}

{{/* Labels of every object of the chart. */}}
{{- define "holdfast.labels" -}}
app.kubernetes.io/name: holdfast
app.kubernetes.io/instance: {{ .Release.Name }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end -}}

{{/* An image with its digest or tag. The default tag is the chart's appVersion. */}}
{{- define "holdfast.image" -}}
{{- $image := index . 0 -}}
{{- $chart := index . 1 -}}
{{- if $image.digest -}}
{{ $image.repository }}@{{ $image.digest }}
{{- else -}}
{{ $image.repository }}:{{ $image.tag | default $chart.AppVersion }}
{{- end -}}
{{- end -}}

{{/* Resolves sidecar.waitContainer to true or false. A sidecar's image that is pinned apart may be an older one. */}}
{{- define "holdfast.waitContainer" -}}
{{- $sidecar := .Values.sidecar.image -}}
{{- $operator := .Values.operator.image -}}
{{- if kindIs "bool" .Values.sidecar.waitContainer -}}
{{ .Values.sidecar.waitContainer }}
{{- else if or $sidecar.digest $operator.digest -}}
{{ eq (empty $sidecar.digest) (empty $operator.digest) }}
{{- else -}}
{{ eq ($sidecar.tag | default .Chart.AppVersion | toString) ($operator.tag | default .Chart.AppVersion | toString) }}
{{- end -}}
{{- end -}}

{{/* The spec of the node set for a namespace that asks for its own nodes, as JSON. It leaves out pods and resources, which
are sized for the whole cluster, and imagePullSecrets, which are in the release's namespace. */}}
{{- define "holdfast.ownNodeSet" -}}
{{ pick (include "holdfast.clusterNodeSet" . | fromJson) "image" "nodes" "tls" "maxLeaseDuration" "scheduling" "storage" | toJson }}
{{- end -}}
