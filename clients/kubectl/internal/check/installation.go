package check

import (
	"fmt"
	"slices"
	"strings"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/kubectl"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/survey"
)

const (
	injector   = "inject.holdfast.dev"
	applyChart = "Install or upgrade the whole chart; see docs/install.md"
)

// installation has the objects of the chart. Each error says why some are unknown.
type installation struct {
	operators    []cluster.Deployment
	webhooks     []cluster.WebhookConfiguration
	knowsSuspend bool

	operatorsErr, webhooksErr, schemaErr error
}

func readInstallation(api cluster.API) (i installation) {
	survey.Together(
		func() { i.operators, i.operatorsErr = api.Operators() },
		func() { i.webhooks, i.webhooksErr = api.Webhooks() },
		func() { i.knowsSuspend, i.schemaErr = api.KnowsSuspend() })
	return i
}

func (i installation) definitions(s *survey.Survey) []finding {
	switch {
	case cluster.IsUnknownKind(s.NodeSetsErr):
		return []finding{{fault, "CRDs", "the cluster does not know RedisNodeSets", applyChart}}
	case i.schemaErr != nil:
		return unread("CRDs", "their schema", i.schemaErr)
	case !i.knowsSuspend:
		return []finding{{remark, "CRDs", "they are older than this plugin, so locks cannot pause and keep no history", "See docs/upgrade.md"}}
	}
	return []finding{{fine, "CRDs", "the cluster knows DistributedLocks and RedisNodeSets", ""}}
}

func operatorLog(namespace string) string {
	return "kubectl -n " + namespace + " logs -l app.kubernetes.io/component=operator"
}

func leader(s *survey.Survey) (findings []finding) {
	if s.LeasesErr != nil {
		return unread("operator", "its Lease", s.LeasesErr)
	} else if len(s.Leases) == 0 {
		return []finding{{fault, "operator", "there is no Lease holdfast-operator, so no replica has ever led", applyChart}}
	}
	for _, lease := range s.Leases {
		if s.IsAway(lease) {
			findings = append(findings, finding{fault, "operator", "no replica has led for " + rules.Ago(lease.Spec.RenewTime, s.Now) +
				", so the status of locks is old", operatorLog(lease.Metadata.Namespace)})
		} else {
			pod, _, _ := strings.Cut(lease.Spec.HolderIdentity, "_")
			findings = append(findings, finding{fine, "operator", pod + " leads", ""})
		}
	}
	return findings
}

func (i installation) replicas() (findings []finding) {
	if i.operatorsErr != nil {
		return unread("operator", "its Deployment", i.operatorsErr)
	} else if len(i.operators) == 0 {
		return []finding{{fault, "operator", "it has no Deployment", applyChart}}
	}
	for _, operator := range i.operators {
		wanted, ready, kubectl := operator.Spec.Replicas, operator.Status.ReadyReplicas, "kubectl -n "+operator.Metadata.Namespace
		count := fmt.Sprintf("%d of %s ready", ready, rules.Count(wanted, "replica"))
		switch {
		case wanted == 0:
			findings = append(findings, finding{fault, "operator", "it is scaled to zero", kubectl + " scale deployment " + operator.Metadata.Name + " --replicas=2"})
		case ready < wanted:
			findings = append(findings, finding{fault, "operator", count, kubectl + " describe pods -l app.kubernetes.io/component=operator"})
		default:
			findings = append(findings, finding{fine, "operator", count, ""})
		}
	}
	return findings
}

func (i installation) webhook() []finding {
	if i.webhooksErr != nil {
		return unread("webhook", "its configuration", i.webhooksErr)
	}
	for _, configuration := range i.webhooks {
		for _, webhook := range configuration.Webhooks {
			if webhook.Name == injector && webhook.ClientConfig.CABundle == "" {
				return []finding{{fault, "webhook", "its configuration has no caBundle, so the API server does not trust it",
					"See docs/install.md#the-webhooks-certificate"}}
			} else if webhook.Name == injector {
				return []finding{{fine, "webhook", "it is registered, with a caBundle", ""}}
			}
		}
	}
	return []finding{{fault, "webhook", injector + " is not registered, so new pods get no sidecar", applyChart}}
}

// tryWebhook creates a pod as a dry run, because only that proves that the API server reaches the webhook. It also returns
// the image of the pod's sidecar, or "".
func tryWebhook(api cluster.API, s *survey.Survey) (finding, string) {
	index := slices.IndexFunc(s.Locks, func(lock cluster.Lock) bool { return lock.Condition("Ready").Status == "True" })
	if index < 0 {
		return finding{unchecked, "webhook", "whether it answers; trying that needs a lock that is Ready", ""}, ""
	}
	lock := s.Locks[index]
	pod, err := api.Create(lock.Metadata.Namespace, trialPod(lock), true)
	switch {
	case err == nil && pod.HasSidecar():
		return finding{fine, "webhook", "it gives a new pod its sidecar", ""}, pod.Sidecar().Image
	case err == nil || strings.Contains(err.Error(), "ValidatingAdmissionPolicy 'holdfast") || strings.Contains(err.Error(), `calling webhook "`+injector):
		return finding{fault, "webhook", "it does not give a new pod in namespace " + lock.Metadata.Namespace + " a sidecar",
			"See docs/network.md#when-the-api-server-cannot-reach-the-webhook"}, ""
	case kubectl.LacksRight(err):
		return finding{unchecked, "webhook", "whether it answers; trying that needs the right to create pods", ""}, ""
	}
	return finding{unchecked, "webhook", "whether it answers; the dry run of a pod has failed: " + err.Error(), ""}, ""
}

// trialPod meets Pod Security "restricted", and has resources for the sake of quotas.
func trialPod(lock cluster.Lock) cluster.Object {
	resources := cluster.Object{"cpu": "10m", "memory": "16Mi"}
	return cluster.Object{
		"apiVersion": "v1",
		"kind":       "Pod",
		"metadata": cluster.Object{
			"generateName": "holdfast-check-",
			"labels":       cluster.Object{cluster.InjectLabel: "true"},
			"annotations":  cluster.Object{cluster.LocksAnnotation: lock.Metadata.Name},
		},
		"spec": cluster.Object{"containers": []cluster.Object{{
			"name":      "check",
			"image":     "never-pulled",
			"resources": cluster.Object{"requests": resources, "limits": resources},
			"securityContext": cluster.Object{
				"runAsNonRoot":             true,
				"allowPrivilegeEscalation": false,
				"capabilities":             cluster.Object{"drop": []string{"ALL"}},
				"seccompProfile":           cluster.Object{"type": "RuntimeDefault"},
			},
		}}},
	}
}
