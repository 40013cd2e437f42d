{{/* The selector labels of the operator's pods. */}}
{{- define "holdfast.selector" -}}
app.kubernetes.io/name: holdfast
app.kubernetes.io/component: operator
{{- end -}}

{{/* The labels that every object of the chart has. */}}
{{- define "holdfast.labels" -}}
{{- include "holdfast.labelsBeside" (list . dict) -}}
{{- end -}}

{{/* The standard labels for an object that also has labels of its own, which take precedence over commonLabels.
Arguments: the root context and the object's own labels. */}}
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

{{/* An image reference with its digest or tag. The tag defaults to the chart's appVersion. */}}
{{- define "holdfast.image" -}}
{{- $image := index . 0 -}}
{{- $chart := index . 1 -}}
{{- if and $image.digest (not (contains "@" $image.tag)) -}}
{{ $image.repository }}@{{ $image.digest }}
{{- else -}}
{{ $image.repository }}:{{ $image.tag | default $chart.AppVersion }}
{{- end -}}
{{- end -}}

{{/* The spec of a namespace's dedicated node set, as JSON. It is clusterNodeSet without pods and resources, which are
sized for the whole cluster, and without imagePullSecrets, which exist only in the release's namespace. */}}
{{- define "holdfast.ownNodeSet" -}}
{{ pick (include "holdfast.clusterNodeSet" . | fromJson) "image" "nodes" "tls" "maxLeaseDuration" "scheduling" "storage"
  "podLabels" "podAnnotations" "podDisruptionBudget" | toJson }}
{{- end -}}

{{/* Quotes JSON for an environment variable, and escapes dollar signs. The kubelet would otherwise expand $(NAME) and
$$, for example in an annotation. */}}
{{- define "holdfast.jsonVariable" -}}
{{ replace "$" `\u0024` . | quote }}
{{- end -}}
