{{/* Validates the string values. This is not left to the schema, whose error messages would show only a regular
expression. */}}
{{- define "holdfast.checkTexts" -}}
{{- range $program := list "operator" "sidecar" -}}
{{- $section := get $ $program -}}
{{- include "holdfast.check" (list (print $program ".image.repository") $section.image.repository
  "([A-Za-z0-9.-]+(:[0-9]+)?/)?[a-z0-9]+([._/-]+[a-z0-9]+)*"
  "write the image in lower case, without https://, tag and digest, such as registry.example/holdfast/operator") -}}
{{- if not (kindIs "string" $section.image.tag) -}}
{{- fail (printf "%s.image.tag is a number, so 1.10 would be 1.1; put it in quotes, or use --set-string" $program) -}}
{{- end -}}
{{- include "holdfast.check" (list (print $program ".image.tag") $section.image.tag
  "([A-Za-z0-9_][A-Za-z0-9_.-]{0,127}(@sha256:[0-9a-f]{64})?)?"
  "use at most 128 letters, digits, '_', '.' and '-', and optionally @sha256: with 64 hexadecimal digits in lower case") -}}
{{- include "holdfast.check" (list (print $program ".image.digest") $section.image.digest
  "(sha256:[0-9a-f]{64})?"
  "write sha256: and 64 hexadecimal digits in lower case, without @") -}}
{{- with $section.image -}}
{{- if and (contains "@" .tag) (not (hasSuffix .digest .tag)) -}}
{{- fail (printf "%s.image.tag and %s.image.digest have different digests; remove one of them" $program $program) -}}
{{- end -}}
{{- end -}}
{{- include "holdfast.check" (list (print $program ".logLevel") $section.logLevel
  `(?i)(\s*(([A-Za-z0-9_.$-]+\s*=\s*)?(TRACE|DEBUG|INFO|WARN|ERROR))?\s*(,|$))*`
  "write TRACE, DEBUG, INFO, WARN or ERROR, and single loggers after commas, as in INFO,io.javaoperatorsdk=DEBUG") -}}
{{- range $kind, $amounts := $section.resources -}}
{{- range $resource, $amount := $amounts -}}
{{- $_ := include "holdfast.amount" (list (join "." (list $program "resources" $kind $resource)) $amount) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- include "holdfast.checkLabels" (list "commonLabels" .commonLabels) -}}
{{- range $key, $_ := .commonLabels -}}
{{- if regexMatch `^(holdfast\.dev|rbac\.authorization\.k8s\.io)/` $key -}}
{{- fail (printf "commonLabels has %q, which would change what the chart's objects do or whom its roles apply to; remove it" $key) -}}
{{- end -}}
{{- end -}}
{{- include "holdfast.checkRedisPodMetadata" .clusterNodeSet -}}
{{- include "holdfast.checkExtraEnv" .operator.extraEnv -}}
{{- include "holdfast.check" (list "clusterName" .clusterName "([a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?)?"
  "write at most 63 lower-case letters, digits and '-', such as fra") -}}
{{- range .watchNamespaces -}}
{{- include "holdfast.checkNamespace" (list "watchNamespaces" .) -}}
{{- end -}}
{{- with .monitoring.dashboard.namespace -}}
{{- include "holdfast.checkNamespace" (list "monitoring.dashboard.namespace" .) -}}
{{- end -}}
{{- include "holdfast.checkNameIfSet" (list "operator.priorityClassName" .operator.priorityClassName) -}}
{{- include "holdfast.checkNameIfSet" (list "webhook.certificate.secret.name" .webhook.certificate.secret.name) -}}
{{- with .webhook.certificate.certManager.issuerRef -}}
{{- include "holdfast.checkNameIfSet" (list "webhook.certificate.certManager.issuerRef.name" .name) -}}
{{- include "holdfast.check" (list "webhook.certificate.certManager.issuerRef.kind" .kind
  "[A-Z][A-Za-z0-9]*" "write a kind with its capital letters, such as Issuer or ClusterIssuer") -}}
{{- include "holdfast.check" (list "webhook.certificate.certManager.issuerRef.group" .group
  "[a-z0-9]([-.a-z0-9]*[a-z0-9])?" "write an API group without its version, such as cert-manager.io") -}}
{{- end -}}
{{- /* The error message omits the value, because it may be a private key. */ -}}
{{- if not (regexMatch `^\s*(-----BEGIN CERTIFICATE-----[A-Za-z0-9+/=\s]+-----END CERTIFICATE-----\s*)*$` .webhook.certificate.secret.caBundle) -}}
{{- fail "webhook.certificate.secret.caBundle is not PEM; write only certificates, each from -----BEGIN CERTIFICATE----- on, and do not encode them in Base64 again" -}}
{{- end -}}
{{- include "holdfast.check" (list "monitoring.prometheusRule.runbooks" .monitoring.prometheusRule.runbooks
  `https?://[^\s#]+` "write an address that begins with https:// or http://, without # and spaces") -}}
{{- end -}}

{{/* Validates podLabels and podAnnotations with the same rules as the RedisNodeSet CRD. The operator creates the node
sets only after Helm has succeeded, so Helm would not report these errors otherwise. Argument: clusterNodeSet. */}}
{{- define "holdfast.checkRedisPodMetadata" -}}
{{- include "holdfast.checkLabels" (list "clusterNodeSet.podLabels" .podLabels) -}}
{{- $reserved := dict "podAnnotations" list "podLabels" (list "app.kubernetes.io/name" "app.kubernetes.io/instance"
  "app.kubernetes.io/managed-by" "controller-revision-hash" "statefulset.kubernetes.io/pod-name" "apps.kubernetes.io/pod-index") -}}
{{- $fixed := dict "podAnnotations" (dict "linkerd.io/inject" "disabled")
  "podLabels" (dict "istio.io/dataplane-mode" "none" "sidecar.istio.io/inject" "false" "velero.io/exclude-from-backup" "true") -}}
{{- $annotationChars := 0 -}}
{{- range $field, $entries := pick . "podLabels" "podAnnotations" -}}
{{- range $key, $value := $entries -}}
{{- include "holdfast.checkKey" (list (print "clusterNodeSet." $field) $key) -}}
{{- if or (regexMatch `(^|\.)holdfast\.dev/` $key) (has $key (get $reserved $field)) (ne $value (dig $field $key $value $fixed)) -}}
{{- fail (printf "clusterNodeSet.%s has %q, which Holdfast or Kubernetes sets on Redis pods; remove it" $field $key) -}}
{{- end -}}
{{- if eq $field "podAnnotations" -}}
{{- $annotationChars = add $annotationChars (len $key) (len $value) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- if gt $annotationChars 8192 -}}
{{- fail (printf "clusterNodeSet.podAnnotations has %d bytes; write at most 8192 in all" $annotationChars) -}}
{{- end -}}
{{- end -}}

{{/* Rejects entries of operator.extraEnv that could duplicate a variable. A duplicate would silently override the first
one, and server-side apply rejects it. */}}
{{- define "holdfast.checkExtraEnv" -}}
{{- $names := list -}}
{{- range . -}}
{{- if and (hasPrefix "HOLDFAST_" .name) (ne .name "HOLDFAST_LOG_FORMAT") -}}
{{- fail (printf "operator.extraEnv has %s, but the chart sets the HOLDFAST_ variables itself; use the value for that setting, such as operator.logLevel or webhook.port" .name) -}}
{{- else if has .name $names -}}
{{- fail (printf "operator.extraEnv has %s twice; remove one" .name) -}}
{{- end -}}
{{- $names = append $names .name -}}
{{- end -}}
{{- end -}}

{{/* Validates the keys and values of labels. Arguments: the value's path and the labels. */}}
{{- define "holdfast.checkLabels" -}}
{{- $name := index . 0 -}}
{{- range $key, $value := index . 1 -}}
{{- include "holdfast.checkKey" (list $name $key) -}}
{{- include "holdfast.check" (list (print $name "." $key) $value "([A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?)?"
  "write at most 63 letters, digits, '-', '_' and '.', with a letter or digit at both ends") -}}
{{- end -}}
{{- end -}}

{{/* Validates a label or annotation key. Arguments: the value's path and the key. */}}
{{- define "holdfast.checkKey" -}}
{{- include "holdfast.check" (concat . (list "([a-z0-9]([-.a-z0-9]{0,251}[a-z0-9])?/)?[A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?"
  "write a key of at most 63 letters, digits, '-', '_' and '.', with an optional domain, such as team or example.com/team")) -}}
{{- end -}}

{{/* Fails unless a string fully matches a regular expression. Arguments: the value's path, the string, the expression,
and advice for the error message. */}}
{{- define "holdfast.check" -}}
{{- if not (regexMatch (printf "^(%s)$" (index . 2)) (index . 1)) -}}
{{- fail (printf "%s has %q; %s" (index . 0) (index . 1) (index . 3)) -}}
{{- end -}}
{{- end -}}

{{/* Validates a Kubernetes object name. Arguments of this and the next three templates: the value's path and the
value. */}}
{{- define "holdfast.checkName" -}}
{{- include "holdfast.check" (concat . (list "[a-z0-9]([-.a-z0-9]{0,251}[a-z0-9])?"
  "write one name of at most 253 lower-case letters, digits, '-' and '.'")) -}}
{{- end -}}

{{- define "holdfast.checkNameIfSet" -}}
{{- if index . 1 -}}
{{- include "holdfast.checkName" . -}}
{{- end -}}
{{- end -}}

{{- define "holdfast.checkNamespace" -}}
{{- include "holdfast.check" (concat . (list "[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?"
  "write one namespace, with at most 63 lower-case letters, digits and '-'")) -}}
{{- end -}}

{{/* Validates a quantity and returns it as a string. It uses toJson, because toString would write a large number with
an exponent. */}}
{{- define "holdfast.amount" -}}
{{- $amount := index . 1 -}}
{{- $text := kindIs "string" $amount | ternary $amount (toJson $amount) -}}
{{- include "holdfast.check" (list (index . 0) $text
  "([0-9]+[.]?[0-9]*|[.][0-9]+)([numkMGTPE]|[KMGTPE]i|[eE][-+]?[0-9]+)?"
  "write an amount without spaces, such as 100m or 0.5 for cpu, and 128Mi or 1Gi for bytes") -}}
{{- $text -}}
{{- end -}}
