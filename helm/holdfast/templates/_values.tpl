{{/* Completes and checks .Values in place, so that templates find each value in one form. Each template that reads a value
includes this first. */}}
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
{{- include "holdfast.checkSidecarMemory" . -}}
{{- include "holdfast.checkNetwork" . -}}
{{- end -}}
{{- end -}}

{{/* Sets .AutoCpu. The request becomes the least one, which is also all that an older operator reads. */}}
{{- define "holdfast.completeSidecarCpu" -}}
{{- $requests := (.Values.sidecar.resources).requests | default dict -}}
{{- $modes := dict "" "UNLESS_UPGRADED" "auto" "ALWAYS" -}}
{{- $_ := set . "AutoCpu" (get $modes (dig "cpu" "none" $requests | toString | lower) | default "NEVER") -}}
{{- if ne .AutoCpu "NEVER" -}}
{{- $_ = set $requests "cpu" "10m" -}}
{{- end -}}
{{- end -}}

{{/* Refuses a memory limit below what an idle sidecar uses. The webhook requires 96Mi in an annotation (ComputeResource.MEMORY),
but released charts accepted less, and a sidecar with few locks runs with it. So such a limit only sets .HasLowSidecarMemory, for a
warning in the notes. For the kubelet, 0 means no limit. */}}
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

{{/* YAML reads a section with only comments as null. Helm removes only those nulls for which the chart has a default.
The section global belongs to other charts too. */}}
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

{{/* Takes values, their defaults and their path. Helm drops the defaults of a null, and with --reuse-values those that an
older chart lacked. Templates cannot read values.yaml, so files/defaults.yaml repeats it. */}}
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

{{/* Takes the name of a value and its Secrets, as names or as in a pod. Returns them as in a pod, as JSON. */}}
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

{{/* Takes the name of a section and the section. Gives its values the form that a RedisNodeSet of every version accepts. */}}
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
{{- /* Leaves out the defaults of newer fields, which an older operator or definition does not know. */ -}}
{{- range $key := list "podLabels" "podAnnotations" -}}
{{- if not (get $set $key) -}}
{{- $_ := unset $set $key -}}
{{- end -}}
{{- end -}}
{{- if $set.podDisruptionBudget -}}
{{- $_ := unset $set "podDisruptionBudget" -}}
{{- end -}}
{{- /* YAML reads On and Off without quotes as true and false. */ -}}
{{- if hasKey $set "tls" -}}
{{- $tls := toString $set.tls -}}
{{- include "holdfast.check" (list (print $name ".tls") $tls "(?i)enabled|on|true|disabled|off|false" "write Enabled or Disabled") -}}
{{- $_ := set $set "tls" (has (lower $tls) (list "enabled" "on" "true") | ternary "On" "Off") -}}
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
