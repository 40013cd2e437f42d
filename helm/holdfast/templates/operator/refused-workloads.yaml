{{- include "holdfast.values" . -}}
{{- /* A check that renders nothing. It fails while a workload has pods that the last release admits but this version's
webhook refuses: those with WhenHeld but without on-lost: Stop, and those with on-lost: Continue. After the upgrade, such
a workload would get no new pods. It also fails while a changed workload still has such a pod, because a rollout can
stall on a waiting pod, and this version no longer reports one that works without its lock. Under helm template, lookup
finds nothing.

An operator with a format number refuses these pods already, so they do not block later upgrades. */ -}}
{{- $mayAdmitThem := false -}}
{{- if .Capabilities.APIVersions.Has "holdfast.dev/v1alpha1" -}}
  {{- $operator := lookup "apps/v1" "Deployment" .Release.Namespace "holdfast-operator" -}}
  {{- $mayAdmitThem = not (dig "metadata" "annotations" "holdfast-format" "" $operator) -}}
{{- end -}}
{{- if $mayAdmitThem -}}
  {{- /* Pods with a sidecar can be created only in a namespace that has locks, and that the webhook serves. */ -}}
  {{- $namespaces := dict -}}
  {{- range (lookup "holdfast.dev/v1alpha1" "DistributedLock" "" "").items -}}
    {{- if or (not $.Values.watchNamespaces) (has .metadata.namespace $.Values.watchNamespaces) -}}
      {{- $_ := set $namespaces .metadata.namespace true -}}
    {{- end -}}
  {{- end -}}

  {{- $refused := list -}}
  {{- $leftOver := list -}}
  {{- $apiByKind := dict "Deployment" "apps/v1" "ReplicaSet" "apps/v1" "StatefulSet" "apps/v1" "DaemonSet" "apps/v1"
    "CronJob" "batch/v1" "Job" "batch/v1" "Pod" "v1" -}}
  {{- range $namespace, $_ := omit $namespaces "kube-system" "kube-node-lease" .Release.Namespace -}}
    {{- range $kind, $api := $apiByKind -}}
      {{- range $object := (lookup $api $kind $namespace "").items -}}
        {{- $pod := eq $kind "Pod" | ternary $object (dig "spec" "jobTemplate" $object $object).spec.template -}}
        {{- $annotations := dig "metadata" "annotations" dict $pod -}}
        {{- $onLost := get $annotations "holdfast.dev/on-lost" -}}
        {{- if and (eq (dig "metadata" "labels" "holdfast.dev/inject" "" $pod) "true") (not $object.metadata.deletionTimestamp)
          (or (eq $onLost "Continue") (and (eq (get $annotations "holdfast.dev/start") "WhenHeld") (ne $onLost "Stop"))) -}}

          {{- $controller := dict -}}
          {{- range $object.metadata.ownerReferences -}}
            {{- if .controller -}}
              {{- $controller = . -}}
            {{- end -}}
          {{- end -}}
          {{- $isControllerChecked := and $controller (eq (get $apiByKind $controller.kind) $controller.apiVersion) -}}

          {{- $workload := print $kind " " $namespace "/" $object.metadata.name -}}
          {{- $createsPods := true -}}
          {{- if eq $kind "Pod" -}}
            {{- /* The template of an unknown controller cannot be read, so its pods stand for it. Nothing recreates a
            bare pod, and the webhook skips a mirror pod, whose controller is its Node. */ -}}
            {{- $workload = print $controller.kind " " $namespace "/" $controller.name -}}
            {{- $hasEnded := has (dig "status" "phase" "" $object) (list "Succeeded" "Failed") -}}
            {{- $createsPods = and $controller (not $isControllerChecked) (ne (get $controller "kind") "Node") (not $hasEnded) -}}
            {{- if and $isControllerChecked (not $hasEnded) (eq (get $annotations "holdfast.dev/start") "WhenHeld") -}}
              {{- $leftOver = append $leftOver (print $namespace "/" $object.metadata.name) -}}
            {{- end -}}
          {{- else if and (eq $kind "ReplicaSet") $controller -}}
            {{- /* A controller such as Argo Rollouts keeps its old revisions at zero replicas. */ -}}
            {{- $workload = print $controller.kind " " $namespace "/" $controller.name -}}
            {{- $createsPods = and (not $isControllerChecked) $object.spec.replicas -}}
          {{- else if eq $kind "Job" -}}
            {{- range dig "status" "conditions" list $object -}}
              {{- if and (eq .status "True") (has .type (list "Complete" "Failed" "SuccessCriteriaMet" "FailureTarget")) -}}
                {{- $createsPods = false -}}
              {{- end -}}
            {{- end -}}
          {{- end -}}
          {{- if $createsPods -}}
            {{- $refused = append $refused $workload -}}
          {{- end -}}
        {{- end -}}
      {{- end -}}
    {{- end -}}
  {{- end -}}

  {{- if $refused -}}
    {{- fail (printf "these workloads would get no new pods, because holdfast.dev/start: WhenHeld now needs holdfast.dev/on-lost: Stop, and Continue is no longer supported: %s; remove both annotations, and start the program with: holdfast-run LOCK -- COMMAND; a Job or CronJob can set holdfast.dev/on-lost: Stop instead; see docs/run.md" ($refused | uniq | sortAlpha | join ", ")) -}}
  {{- else if $leftOver -}}
    {{- fail (printf "these pods of changed workloads still have holdfast.dev/start: WhenHeld, so they keep running if they lose their lock: %s; wait for the rollout, or delete them if it has stalled" ($leftOver | sortAlpha | join ", ")) -}}
  {{- end -}}
{{- end -}}
