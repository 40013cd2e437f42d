{{/* A regular expression for a word with at most one slip: a character is missing, wrong, added, or swapped with the next. */}}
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

{{/* Regular expressions for what people write when they mean the names inject, locks, start and on-lost. */}}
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

{{/* A regular expression for the prefixes that people write when they mean holdfast.dev/. */}}
{{- define "holdfast.likePrefix" -}}
(sidecar[.])?holdfast([.][a-z]+)?/|{{ include "holdfast.withOneSlip" "holdfast.dev/" }}
{{- end -}}

{{/* A regular expression for the keys that are meant for Holdfast: all of holdfast.dev, and the four names after a prefix
that is nearly right. Other keys of such a prefix may belong to another product. */}}
{{- define "holdfast.ourKeys" -}}
(?i)^([^/]*[.])?holdfast[.]dev/|^({{ include "holdfast.likePrefix" . }})({{ include "holdfast.likeInject" . }}|{{ include "holdfast.likeLocks" . }}|{{ include "holdfast.likeStart" . }}|{{ include "holdfast.likeOnLost" . }})$
{{- end -}}
