{{/* Validates an optional duration in Go notation, and normalizes it in place. Prometheus accepts
only whole numbers with units in descending order. Arguments: the section's path, the section, the key, the minimum, the
maximum, and examples for the error message. */}}
{{- define "holdfast.duration" -}}
{{- $section := index . 1 -}}
{{- $key := index . 2 -}}
{{- if hasKey $section $key -}}
{{- $name := print (index . 0) "." $key -}}
{{- $text := get $section $key | toString -}}
{{- if not (regexMatch (printf "^(%s)+$" (include "holdfast.durationPart" .)) $text) -}}
{{- fail (printf "%s is %q, which is not a duration; write numbers with the units h, m, s or ms and no spaces, such as %s" $name $text (index . 5)) -}}
{{- end -}}
{{- $millis := include "holdfast.milliseconds" $text | float64 -}}
{{- if or (lt $millis (include "holdfast.milliseconds" (index . 3) | float64)) (gt $millis (include "holdfast.milliseconds" (index . 4) | float64)) -}}
{{- fail (printf "%s is %s; write a duration from %s to %s" $name $text (index . 3) (index . 4)) -}}
{{- end -}}
{{- if not (regexMatch "^([0-9]{1,6}h)?([0-9]{1,8}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$" $text) -}}
{{- $_ := set $section $key (include "holdfast.wholeUnits" (int64 $millis)) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* A regular expression for one part of a duration: a number and its unit. */}}
{{- define "holdfast.durationPart" -}}
([0-9]+[.]?[0-9]*|[.][0-9]+)(ns|us|µs|ms|s|m|h)
{{- end -}}

{{/* Converts a duration to milliseconds, rounded down. */}}
{{- define "holdfast.milliseconds" -}}
{{- $units := dict "h" 3600000 "m" 60000 "s" 1000 "ms" 1 "us" 0.001 "µs" 0.001 "ns" 0.000001 -}}
{{- $sum := 0 -}}
{{- range regexFindAll (include "holdfast.durationPart" .) . -1 -}}
{{- $number := regexFind "^[0-9.]+" . -}}
{{- $sum = addf $sum (mulf (float64 $number) (get $units (trimPrefix $number .))) -}}
{{- end -}}
{{- floor $sum -}}
{{- end -}}

{{/* Formats a number of milliseconds as a duration such as 1h2m3s4ms. */}}
{{- define "holdfast.wholeUnits" -}}
{{- with div . 3600000 }}{{ . }}h{{ end -}}
{{- with mod (div . 60000) 60 }}{{ . }}m{{ end -}}
{{- with mod (div . 1000) 60 }}{{ . }}s{{ end -}}
{{- with mod . 1000 }}{{ . }}ms{{ end -}}
{{- end -}}
