{{- include "holdfast.values" . -}}
{{- /* A check that renders nothing. It fails while a pod runs a sidecar that may be older than the last release, because
only that release runs beside this version. Helm fails here before it changes anything. Under helm template, lookup finds
nothing, so the operator has a similar check in InstallationRecord.

Format 7, the last release, has no format number. Its CRD is the first with the field shardHandOverTimeout, and its
sidecars are known only by their image. An operator with a format number has passed this check already. */ -}}
{{- $operator := dict -}}
{{- $crd := dict -}}
{{- if .Capabilities.APIVersions.Has "holdfast.dev/v1alpha1" -}}
  {{- $operator = lookup "apps/v1" "Deployment" .Release.Namespace "holdfast-operator" -}}
  {{- $crd = lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" "distributedlocks.holdfast.dev" -}}
{{- end -}}
{{- if and $crd (not (dig "metadata" "annotations" "holdfast-format" "" $operator)) -}}
  {{- $namespaces := dict -}}
  {{- range (lookup "holdfast.dev/v1alpha1" "DistributedLock" "" "").items -}}
    {{- $_ := set $namespaces .metadata.namespace true -}}
  {{- end -}}

  {{- $podByImage := dict -}}
  {{- $compatible := append .Values.sidecar.compatibleImages (include "holdfast.image" (list .Values.sidecar.image .Chart)) -}}
  {{- range $namespace, $_ := $namespaces -}}
    {{- range $pod := (lookup "v1" "Pod" $namespace "").items -}}
      {{- $isLive := not (has (dig "status" "phase" "" $pod) (list "Succeeded" "Failed")) -}}
      {{- range $pod.spec.initContainers -}}
        {{- if and $isLive (eq .name "holdfast") (dig "metadata" "annotations" "holdfast.dev/locks" "" $pod) -}}
          {{- $_ := set $podByImage .image (print $namespace "/" $pod.metadata.name) -}}
          {{- /* Not every condition has the number, so one pod's report counts for its image. */ -}}
          {{- if dig "status" "conditions" list $pod | toJson | regexMatch "format [0-9]+, " -}}
            {{- $compatible = append $compatible .image -}}
          {{- end -}}
        {{- end -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}

  {{- $installed := "" -}}
  {{- range dig "spec" "template" "spec" "containers" list $operator -}}
    {{- range .env -}}
      {{- if eq .name "HOLDFAST_SIDECAR_IMAGE" -}}
        {{- $installed = .value -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}

  {{- $fields := (first $crd.spec.versions).schema.openAPIV3Schema.properties.spec.properties -}}
  {{- range $image, $pod := $podByImage -}}
    {{- if not $fields.shardHandOverTimeout -}}
      {{- fail (printf "the installed Holdfast is older than the last release, c9a72772, and pod %s uses it; first upgrade to c9a72772 and restart your pods, or stop all pods that use locks (kubectl get pods -A -l holdfast.dev/inject=true); see compatibility/UPGRADING.md" $pod) -}}
    {{- else if and $installed (ne $image $installed) (not (has $image $compatible)) -}}
      {{- fail (printf "pod %s runs the sidecar %s instead of the installed %s, so it may be older than the last release, c9a72772; restart the pods with that image, or run kubectl holdfast upgrade -A; if that image has the sidecar of c9a72772 or later, list it in sidecar.compatibleImages" $pod $image $installed) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
