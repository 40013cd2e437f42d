{{/* A regular expression that matches a word with at most one typo: a missing, wrong or extra character, or two
adjacent characters swapped. */}}
{{- define "holdfast.withOneSlip" -}}
{{- $word := . -}}
{{- $end := len $word -}}
{{- $ways := list (print $word ".") -}}
{{- range $i := until $end -}}
{{- $next := add1 $i | int -}}
{{- $before := substr 0 $i $word -}}
{{- $ways = append $ways (print $before ".?" (substr $next $end $word)) -}}
{{- $ways = append $ways (print $before "." (substr $i $end $word)) -}}
{{- if lt $next $end -}}
{{- $after := add1 $next | int -}}
{{- $ways = append $ways (print $before (substr $next $after $word) (substr $i $next $word) (substr $after $end $word)) -}}
{{- end -}}
{{- end -}}
{{- join "|" (uniq $ways) -}}
{{- end -}}

{{/* Regular expressions for the key names inject, locks, start and on-lost, including likely misspellings. */}}
{{- define "holdfast.likeInject" -}}
{{ include "holdfast.withOneSlip" "inject" }}|injection
{{- end -}}

{{- define "holdfast.likeLocks" -}}
{{ include "holdfast.withOneSlip" "locks" }}
{{- end -}}

{{- define "holdfast.likeStart" -}}
{{ include "holdfast.withOneSlip" "start" }}
{{- end -}}

{{- define "holdfast.likeOnLost" -}}
{{ include "holdfast.withOneSlip" "on-lost" }}
{{- end -}}

{{/* A regular expression for the key prefix holdfast.dev/, including likely misspellings. */}}
{{- define "holdfast.likePrefix" -}}
(sidecar[.])?holdfast([.][a-z]+)?/|{{ include "holdfast.withOneSlip" "holdfast.dev/" }}
{{- end -}}

{{/* A regular expression for label and annotation keys that are intended for Holdfast: any key under holdfast.dev, and
the four names above after a misspelled prefix. Other keys with such a prefix may belong to another product. */}}
{{- define "holdfast.ourKeys" -}}
(?i)^([^/]*[.])?holdfast[.]dev/|^({{ include "holdfast.likePrefix" . }})({{ include "holdfast.likeInject" . }}|{{ include "holdfast.likeLocks" . }}|{{ include "holdfast.likeStart" . }}|{{ include "holdfast.likeOnLost" . }})$
{{- end -}}
