{{- /* A pre-install check that renders nothing. It fails while pods still use the cluster-wide node set of an earlier
release in another namespace, because the new operator would replace their password and they would lose their locks.
Helm fails here before it changes anything. Under helm template, lookup finds nothing, so the operator has a similar
check in PreviousInstallation. */ -}}
{{- if and .Release.IsInstall (.Capabilities.APIVersions.Has "holdfast.dev/v1alpha1") -}}
{{- $previous := list -}}
{{- range (lookup "holdfast.dev/v1alpha1" "RedisNodeSet" "" "").items -}}
{{- if and (eq .metadata.name "cluster") (ne .metadata.namespace $.Release.Namespace) -}}
{{- $previous = append $previous .metadata.namespace -}}
{{- end -}}
{{- end -}}
{{- if $previous -}}
{{- $pods := dict -}}
{{- range $lock := (lookup "holdfast.dev/v1alpha1" "DistributedLock" "" "").items -}}
{{- $name := $lock.metadata.name -}}
{{- $namespace := $lock.metadata.namespace -}}
{{- if not (hasKey $pods $namespace) -}}
{{- $_ := set $pods $namespace (lookup "v1" "Pod" $namespace "").items -}}
{{- end -}}
{{- $user := "" -}}
{{- range get $pods $namespace -}}
{{- $nodeSets := dig "metadata" "annotations" "holdfast.dev/node-sets" "" . | splitList "," -}}
{{- if and (has (print $name "=cluster") $nodeSets) (not (has (dig "status" "phase" "" .) (list "Succeeded" "Failed"))) -}}
{{- $user = .metadata.name -}}
{{- end -}}
{{- end -}}
{{- if $user -}}
{{- /* Only the lock file shows in which namespace the pods' Redis nodes are. */ -}}
{{- $configuration := lookup "v1" "Secret" $namespace (printf "holdfast-%s-lock" $name) | dig "data" (print $name ".json") "" | b64dec -}}
{{- range $previous -}}
{{- if contains (printf "\"holdfast-cluster-0.%s.svc" .) $configuration -}}
{{- fail (printf "pod %s/%s still uses the Redis nodes of an earlier installation in namespace %s, and would lose its lock; install Holdfast in namespace %s, or first scale all pods that use those nodes to zero (kubectl get pods -A -l holdfast.dev/inject=true)" $namespace $user . .) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
