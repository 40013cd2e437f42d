{{/* Validates the operator's ports, DNS policy and host network settings. */}}
{{- define "holdfast.checkNetwork" -}}
{{- $operator := .Values.operator -}}
{{- if eq (int .Values.webhook.port) (int $operator.healthPort) -}}
{{- fail (printf "webhook.port and operator.healthPort are both %d; choose two different ports" (int .Values.webhook.port)) -}}
{{- end -}}
{{- $usesDnsOfHost := or (eq $operator.dnsPolicy "Default") (and $operator.hostNetwork (eq $operator.dnsPolicy "ClusterFirst")) -}}
{{- if and $usesDnsOfHost .Values.clusterNodeSet.enabled -}}
{{- fail (printf "with operator.dnsPolicy %s, the operator would use the DNS of its Kubernetes node, and not find the Services of the Redis nodes; leave the value empty, or write ClusterFirstWithHostNet" $operator.dnsPolicy) -}}
{{- end -}}
{{- if $operator.hostNetwork -}}
{{- range $name, $port := dict "webhook.port" .Values.webhook.port "operator.healthPort" $operator.healthPort -}}
{{- if eq (int $port) 10250 -}}
{{- fail (printf "%s is 10250, which the kubelet uses on the host's network; choose a free port, such as 10260" $name) -}}
{{- end -}}
{{- end -}}
{{- if not $operator.hostNetworkCIDRs -}}
{{- fail "operator.hostNetwork needs operator.hostNetworkCIDRs, or the NetworkPolicies of the Redis nodes would block the operator; list the address ranges of your Kubernetes nodes, such as [10.0.0.0/16], and with Calico also the pod range; see docs/network.md#the-hosts-network" -}}
{{- end -}}
{{- range $operator.hostNetworkCIDRs -}}
{{- include "holdfast.checkCidr" . -}}
{{- end -}}
{{- /* Helm lists kinds among the capabilities only when it is connected to a cluster. Without one, lookup fails in some
programs that embed Helm. */ -}}
{{- if .Capabilities.APIVersions.Has "v1/Node" -}}
{{- include "holdfast.checkCidrsHaveANode" $operator.hostNetworkCIDRs -}}
{{- end -}}
{{- else if $operator.hostNetworkCIDRs -}}
{{- fail "operator.hostNetworkCIDRs would open the Redis nodes to these addresses without need; remove it, or set operator.hostNetwork to true" -}}
{{- end -}}
{{- end -}}

{{/* Validates one CIDR. The operator writes it into NetworkPolicies later, when an error can no longer fail the
release. */}}
{{- define "holdfast.checkCidr" -}}
{{- $byte := "(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])" -}}
{{- $group := "[0-9a-fA-F]{1,4}" -}}
{{- $groups := printf "(%s(:%s){0,6})?" $group $group -}}
{{- $ipv4 := printf `(%s\.){3}%s/(3[0-2]|[12]?[0-9])` $byte $byte -}}
{{- $ipv6 := printf "((%s:){7}%s|%s::%s)/(12[0-8]|1[01][0-9]|[1-9]?[0-9])" $group $group $groups $groups -}}
{{- include "holdfast.check" (list "operator.hostNetworkCIDRs" . (print $ipv4 "|" $ipv6)
  "write one range in each item, such as 10.0.0.0/16 or fd00::/64") -}}
{{- if contains "." . -}}
{{- if mod (include "holdfast.ipv4Number" .) (include "holdfast.ipv4RangeSize" .) -}}
{{- fail (printf "operator.hostNetworkCIDRs has %q; write the first address of the range, such as 10.0.0.0/16, or /32 for one address" .) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Fails if none of the IPv4 ranges contains a Kubernetes node, for example if only the pod range is listed. The check
is skipped if any range is IPv6, or if Helm has no cluster access, as in helm template and Argo CD. */}}
{{- define "holdfast.checkCidrsHaveANode" -}}
{{- if not (contains ":" (join "," .)) -}}
{{- $example := "" -}}
{{- $found := false -}}
{{- range (lookup "v1" "Node" "" "").items -}}
{{- range (.status).addresses -}}
{{- if and (not $found) (eq .type "InternalIP") (not (contains ":" .address)) -}}
{{- $example = .address -}}
{{- range $cidr := $ -}}
{{- $size := include "holdfast.ipv4RangeSize" $cidr -}}
{{- $found = or $found (eq (div (include "holdfast.ipv4Number" $cidr) $size) (div (include "holdfast.ipv4Number" $example) $size)) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- if and $example (not $found) -}}
{{- fail (printf "operator.hostNetworkCIDRs contains no Kubernetes node, so the NetworkPolicies of the Redis nodes would block the operator; add the range of their addresses, such as %s" $example) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Converts an IPv4 address, or the address part of a CIDR, to an integer. */}}
{{- define "holdfast.ipv4Number" -}}
{{- $number := 0 -}}
{{- range splitList "/" . | first | splitList "." -}}
{{- $number = add (mul $number 256) (atoi .) -}}
{{- end -}}
{{- $number -}}
{{- end -}}

{{/* The number of addresses in an IPv4 CIDR. */}}
{{- define "holdfast.ipv4RangeSize" -}}
{{- $size := 1 -}}
{{- range splitList "/" . | last | atoi | sub 32 | int | until -}}
{{- $size = mul $size 2 -}}
{{- end -}}
{{- $size -}}
{{- end -}}
