{{/* Applies defaults to .Values, normalizes it in place and validates it, so that templates see each value in one form.
Every template that reads a value includes this first. */}}
{{- define "holdfast.values" -}}
{{- if not (hasKey . "HasCompleteValues") -}}
{{- $_ := set . "HasCompleteValues" true -}}
{{- $values := .Values -}}
{{- include "holdfast.removeNulls" $values -}}
{{- include "holdfast.addDefaults" (list $values (.Files.Get "files/defaults.yaml" | fromYaml) "") -}}
{{- $_ = set $values "imagePullSecrets" (include "holdfast.pullSecrets" (list "imagePullSecrets" $values.imagePullSecrets) | fromJsonArray) -}}
{{- $_ = set $values.sidecar "imagePullSecrets" (include "holdfast.pullSecrets" (list "sidecar.imagePullSecrets" $values.sidecar.imagePullSecrets) | fromJsonArray) -}}
{{- range $name := list "clusterNodeSet" "defaultNodeSet" -}}
{{- with get $values $name -}}
{{- include "holdfast.completeNodeSet" (list $name .) -}}
{{- end -}}
{{- end -}}
{{- range $key := list "secretPropagationTimeout" "secretsArriveWithin" -}}
{{- include "holdfast.duration" (list "operator" $values.operator $key "1s" "200h" "90s, 1.5m or 5m") -}}
{{- end -}}
{{- include "holdfast.duration" (list "webhook.certificate.certManager" $values.webhook.certificate.certManager "duration" "1h" "999999h" "720h for 30 days") -}}
{{- include "holdfast.duration" (list "monitoring.podMonitors" $values.monitoring.podMonitors "interval" "1s" "1m" "15s or 1m") -}}
{{- include "holdfast.completeSidecarCpu" . -}}
{{- include "holdfast.checkTexts" $values -}}
{{- include "holdfast.fitOperatorCpu" ($values.operator.resources | default dict) -}}
{{- include "holdfast.checkSidecarMemory" . -}}
{{- include "holdfast.checkNetwork" . -}}
{{- end -}}
{{- end -}}

{{/* Lowers the operator's default CPU request to its limit, because the API server refuses a request above the limit. */}}
{{- define "holdfast.fitOperatorCpu" -}}
{{- $limit := (.limits).cpu | toString -}}
{{- $millicores := mulf (trimSuffix "m" $limit | float64) (hasSuffix "m" $limit | ternary 1 1000) -}}
{{- if and (eq ((.requests).cpu | toString) "250m") (gt $millicores 0.0) (lt $millicores 250.0) -}}
{{- $_ := set .requests "cpu" $limit -}}
{{- end -}}
{{- end -}}

{{/* Sets .AutoCpu from the sidecar's CPU request. An automatic request is replaced by its minimum. */}}
{{- define "holdfast.completeSidecarCpu" -}}
{{- $requests := (.Values.sidecar.resources).requests | default dict -}}
{{- $_ := set . "AutoCpu" (has (dig "cpu" "none" $requests | toString | lower) (list "" "auto")) -}}
{{- if .AutoCpu -}}
{{- $_ = set $requests "cpu" "10m" -}}
{{- end -}}
{{- end -}}

{{/* Rejects a sidecar memory limit below what an idle sidecar uses. The webhook requires 96Mi in an annotation
(ComputeResource.MEMORY), but stored values may have less, which is enough for a few locks. A limit in between
therefore only sets .HasLowSidecarMemory, which causes a warning in NOTES.txt. A limit of 0 means no limit to the
kubelet. */}}
{{- define "holdfast.checkSidecarMemory" -}}
{{- with ((.Values.sidecar.resources).limits).memory -}}
{{- $text := include "holdfast.amount" (list "sidecar.resources.limits.memory" .) -}}
{{- $unit := regexFind "[A-Za-z]+$" $text -}}
{{- $factors := dict "" 1 "n" 1e-9 "u" 1e-6 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "E" 1e18
  "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 "Ei" 0x1p60 -}}
{{- $bytes := mulf (trimSuffix $unit $text | float64) (get $factors $unit) -}}
{{- if and (gt $bytes 0.0) (lt $bytes (mulf 48 $factors.Mi)) -}}
{{- fail (printf "sidecar.resources.limits.memory is %s, with which every sidecar is OOM-killed; write at least 96Mi, for example 160Mi" $text) -}}
{{- end -}}
{{- $_ := set $ "HasLowSidecarMemory" (and (gt $bytes 0.0) (lt $bytes (mulf 96 $factors.Mi))) -}}
{{- end -}}
{{- end -}}

{{/* Removes null values recursively. YAML parses a section with only comments as null, and Helm removes a null only if
the chart has a default for it. The global section is skipped, because other charts share it. */}}
{{- define "holdfast.removeNulls" -}}
{{- if kindIs "map" . -}}
{{- range $key, $value := . -}}
{{- if kindIs "invalid" $value -}}
{{- $_ := unset $ $key -}}
{{- else if ne $key "global" -}}
{{- include "holdfast.removeNulls" $value -}}
{{- end -}}
{{- end -}}
{{- else if kindIs "slice" . -}}
{{- range . -}}
{{- include "holdfast.removeNulls" . -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Fills in missing defaults recursively. Helm drops the defaults of a null section and, with --reuse-values, those
that the older chart lacked. Templates cannot read values.yaml, so files/defaults.yaml is a copy of it. Arguments: the
values, their defaults and their path. */}}
{{- define "holdfast.addDefaults" -}}
{{- $values := index . 0 -}}
{{- $path := index . 2 -}}
{{- $nullMeansNone := list "operator.resources" "operator.podDisruptionBudget" "sidecar.resources" "monitoring.dashboard.labels" -}}
{{- range $key, $default := index . 1 -}}
{{- if has (print $path $key) $nullMeansNone -}}
{{- else if not (hasKey $values $key) -}}
{{- $_ := set $values $key $default -}}
{{- else if kindIs "map" $default -}}
{{- include "holdfast.addDefaults" (list (get $values $key) $default (print $path $key ".")) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Normalizes image pull Secrets, given as names or as objects, to the pod spec's format, and returns them as JSON.
Arguments: the value's path and the Secrets. */}}
{{- define "holdfast.pullSecrets" -}}
{{- $name := index . 0 -}}
{{- $secrets := list -}}
{{- range index . 1 -}}
{{- $secret := kindIs "map" . | ternary . (dict "name" .) -}}
{{- include "holdfast.checkName" (list $name $secret.name) -}}
{{- $secrets = append $secrets $secret -}}
{{- end -}}
{{- toJson $secrets -}}
{{- end -}}

{{/* Validates a node set section, and normalizes it in place to the form of a RedisNodeSet's spec. Arguments: the section's
name and the section. */}}
{{- define "holdfast.completeNodeSet" -}}
{{- $name := index . 0 -}}
{{- $set := index . 1 -}}
{{- range $section := list $set ($set.storage | default dict) ($set.scheduling | default dict) -}}
{{- range $key, $value := $section -}}
{{- if eq (toString $value) "" -}}
{{- $_ := unset $section $key -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- /* YAML parses unquoted On and Off as true and false. */ -}}
{{- if hasKey $set "tls" -}}
{{- $tls := toString $set.tls -}}
{{- include "holdfast.check" (list (print $name ".tls") $tls "(?i)enabled|on|true|disabled|off|false" "write Enabled or Disabled") -}}
{{- $_ := set $set "tls" (has (lower $tls) (list "enabled" "on" "true") | ternary "Enabled" "Disabled") -}}
{{- end -}}
{{- with $set.imagePullSecrets -}}
{{- $_ := set $set "imagePullSecrets" (include "holdfast.pullSecrets" (list (print $name ".imagePullSecrets") .) | fromJsonArray) -}}
{{- end -}}
{{- include "holdfast.duration" (list $name $set "maxLeaseDuration" "1s" "10m" "15s, 1.5m or 1m30s") -}}
{{- range $kind, $amounts := $set.resources -}}
{{- range $resource, $amount := $amounts -}}
{{- $_ := set $amounts $resource (include "holdfast.amount" (list (join "." (list $name "resources" $kind $resource)) $amount)) -}}
{{- end -}}
{{- end -}}
{{- with $set.storage -}}
{{- if not (hasKey . "size") -}}
{{- fail (printf "%s.storage has no size; set one, such as 1Gi" $name) -}}
{{- end -}}
{{- $_ := set . "size" (include "holdfast.amount" (list (print $name ".storage.size") .size)) -}}
{{- include "holdfast.checkNameIfSet" (list (print $name ".storage.storageClassName") .storageClassName) -}}
{{- else -}}
{{- $_ := unset $set "storage" -}}
{{- end -}}
{{- include "holdfast.checkNameIfSet" (list (print $name ".scheduling.priorityClassName") ($set.scheduling).priorityClassName) -}}
{{- end -}}
