{{/* Selects the operator's pods. */}}
{{- define "holdfast.selector" -}}
app.kubernetes.io/name: holdfast
app.kubernetes.io/component: operator
{{- end -}}

{{/* Labels of every object of the chart. */}}
{{- define "holdfast.labels" -}}
{{- include "holdfast.labelsBeside" (list . dict) -}}
{{- end -}}

{{/* The labels of every object, for an object that has more. Takes the root and those other labels, which win over commonLabels. */}}
{{- define "holdfast.labelsBeside" -}}
{{- $root := index . 0 -}}
{{- include "holdfast.values" $root -}}
{{- $own := include "holdfast.ownLabels" $root -}}
{{- $common := deepCopy $root.Values.commonLabels -}}
{{- range keys (fromYaml $own) (index . 1 | default dict) -}}
{{- $_ := unset $common . -}}
{{- end -}}
{{- with $common -}}
{{ toYaml . }}
{{ end -}}
{{ $own }}
{{- end -}}

{{- define "holdfast.ownLabels" -}}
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
{{- if and $image.digest (not (contains "@" $image.tag)) -}}
{{ $image.repository }}@{{ $image.digest }}
{{- else -}}
{{ $image.repository }}:{{ $image.tag | default $chart.AppVersion }}
{{- end -}}
{{- end -}}

{{/* Resolves sidecar.waitContainer to true or false. A sidecar's image that is pinned apart may be an older one. */}}
{{- define "holdfast.waitContainer" -}}
{{- $sidecar := include "holdfast.image" (list .Values.sidecar.image .Chart) -}}
{{- $operator := include "holdfast.image" (list .Values.operator.image .Chart) -}}
{{- $sidecarTag := include "holdfast.tagOf" $sidecar -}}
{{- $operatorTag := include "holdfast.tagOf" $operator -}}
{{- if kindIs "bool" .Values.sidecar.waitContainer -}}
{{ .Values.sidecar.waitContainer }}
{{- else if and $sidecarTag $operatorTag -}}
{{ eq $sidecarTag $operatorTag }}
{{- else -}}
{{ and (contains "@" $sidecar) (contains "@" $operator) }}
{{- end -}}
{{- end -}}

{{/* The tag in the name of an image. Empty if the name has only a digest. */}}
{{- define "holdfast.tagOf" -}}
{{ splitList "@" . | first | regexFind ":[^:/]+$" | trimPrefix ":" }}
{{- end -}}

{{/* The spec of the node set for a namespace that asks for its own nodes, as JSON. It leaves out pods and resources, which
are sized for the whole cluster, and imagePullSecrets, which are in the release's namespace. */}}
{{- define "holdfast.ownNodeSet" -}}
{{ pick (include "holdfast.clusterNodeSet" . | fromJson) "image" "nodes" "tls" "maxLeaseDuration" "scheduling" "storage"
  "podLabels" "podAnnotations" "podDisruptionBudget" | toJson }}
{{- end -}}

{{/* Quotes JSON for an environment variable. The kubelet would expand $(NAME) and $$ in it, such as in an annotation. */}}
{{- define "holdfast.jsonVariable" -}}
{{ replace "$" `\u0024` . | quote }}
{{- end -}}
