package findings

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
	"holdfast.dev/kubectl-holdfast/internal/survey"
)

const (
	injectionWebhookName        = "inject.holdfast.dev"
	operatorPodSelectorFlag     = " -l app.kubernetes.io/component=operator"
	installOrUpgradeChartAdvice = "Install or upgrade the whole chart; see docs/install.md"
)

// installation has the objects that the Helm chart has installed. Each error field says why the corresponding objects
// could not be read.
type installation struct {
	operators []cluster.Deployment
	webhooks  []admissionv1.MutatingWebhookConfiguration

	operatorsErr, webhooksErr error
}

func readInstallation(api cluster.API) (i installation) {
	survey.RunConcurrently(
		func() { i.operators, i.operatorsErr = api.OperatorDeployments() },
		func() { i.webhooks, i.webhooksErr = api.Webhooks() })
	return i
}

// checkInstallation checks the CRDs, the operator and the webhook. It returns the sidecar image that new pods get, or
// "" if that is unknown.
func (r *Report) checkInstallation(api cluster.API, i installation) (image string) {
	switch {
	case cluster.IsNotFound(r.NodeSetsErr):
		r.add(Fault, "CRDs", "the cluster does not know RedisNodeSets", installOrUpgradeChartAdvice)
	case r.NodeSetsErr == nil: // checkNodeSets reports any other error.
		r.add(OK, "CRDs", "the cluster knows DistributedLocks and RedisNodeSets", "")
	}
	mayRun := r.checkOperatorReplicas(i)
	if mayRun {
		r.checkOperatorLeader()
	}
	if r.checkWebhookRegistration(i) && mayRun {
		image = r.probeWebhook(api)
	}
	if image == "" && len(i.operators) == 1 {
		return i.operators[0].SidecarImage()
	}
	return image
}

// checkOperatorReplicas checks the operator's Deployments. It returns false if no replica is ready, and true if one is
// or if that is unknown.
func (r *Report) checkOperatorReplicas(i installation) (mayRun bool) {
	const effect = ", so the status of locks is old, and new pods get no sidecar"
	if r.reportIfUnreadable("operator", "its Deployment", i.operatorsErr) {
		return true
	} else if len(i.operators) == 0 {
		r.add(Fault, "operator", "it has no Deployment"+effect, installOrUpgradeChartAdvice)
	}
	for _, operator := range i.operators {
		wanted, ready, kubectl := operator.Spec.Replicas, operator.Status.ReadyReplicas, "kubectl -n "+operator.Metadata.Namespace
		count := fmt.Sprintf("%d of %s ready", ready, rules.FormatCount(wanted, "replica"))
		switch mayRun = mayRun || ready > 0; {
		case wanted == 0:
			r.add(Fault, "operator", "it is scaled to zero"+effect, kubectl+" scale deployment "+operator.Metadata.Name+" --replicas=2")
		case ready == 0:
			r.add(Fault, "operator", count+effect, kubectl+" describe pods"+operatorPodSelectorFlag)
		case ready < wanted:
			r.add(Fault, "operator", count, kubectl+" describe pods"+operatorPodSelectorFlag)
		default:
			r.add(OK, "operator", count, "")
		}
	}
	return mayRun
}

func (r *Report) checkOperatorLeader() {
	if !r.reportIfUnreadable("operator", "its Lease", r.OperatorLeasesErr) && len(r.OperatorLeases) == 0 {
		r.add(Fault, "operator", "there is no Lease holdfast-operator, so no replica has ever led", installOrUpgradeChartAdvice)
	}
	for _, lease := range r.OperatorLeases {
		if r.IsOperatorLeaseStale(lease) {
			r.add(Fault, "operator", "no replica has led for "+rules.FormatElapsed(lease.Spec.RenewTime, r.Now)+", so the status of locks is old",
				"kubectl -n "+lease.Metadata.Namespace+" logs"+operatorPodSelectorFlag)
		} else {
			pod, _, _ := strings.Cut(lease.Spec.HolderIdentity, "_")
			r.add(OK, "operator", pod+" leads", "")
		}
	}
}

// checkWebhookRegistration checks the webhook's configuration. It returns false if the API server certainly cannot call
// the webhook.
func (r *Report) checkWebhookRegistration(i installation) bool {
	if r.reportIfUnreadable("webhook", "its configuration", i.webhooksErr) {
		return true
	}
	for _, configuration := range i.webhooks {
		for _, webhook := range configuration.Webhooks {
			if webhook.Name == injectionWebhookName && len(webhook.ClientConfig.CABundle) == 0 {
				r.add(Fault, "webhook", "its configuration has no caBundle, so the API server does not trust it", "See docs/install.md#the-webhooks-certificate")
				return false
			} else if webhook.Name == injectionWebhookName {
				r.add(OK, "webhook", "it is registered, with a caBundle", "")
				return true
			}
		}
	}
	r.add(Fault, "webhook", injectionWebhookName+" is not registered, so new pods get no sidecar", installOrUpgradeChartAdvice)
	return false
}

// probeWebhook creates a pod as a dry run, which is the only way to prove that the API server reaches the webhook. It
// returns the injected sidecar's image, or "".
func (r *Report) probeWebhook(api cluster.API) string {
	index := slices.IndexFunc(r.Locks, func(lock cluster.Lock) bool {
		return lock.Condition("Ready").Status == cluster.True && r.FindingForLock(lock) == nil
	})
	if index < 0 {
		r.add(Unknown, "webhook", "whether it answers; trying that needs a lock that is Ready", "")
		return ""
	}
	lock := r.Locks[index]
	switch pod, err := api.CreatePod(lock.Metadata.Namespace, webhookProbePod(lock), true); {
	case err == nil && pod.HasSidecar():
		r.add(OK, "webhook", "it gives a new pod its sidecar", "")
		return pod.Sidecar().Image
	case err == nil || injectionFailurePattern.MatchString(err.Error()):
		r.add(Fault, "webhook", "it does not give a new pod in namespace "+lock.Metadata.Namespace+" a sidecar",
			"See docs/network.md#when-the-api-server-cannot-reach-the-webhook")
	case cluster.IsRBACDenied(err):
		r.add(Unknown, "webhook", "whether it answers; trying that needs the right to create pods", "")
	default:
		r.add(Unknown, "webhook", "whether it answers; the dry run of a pod has failed: "+err.Error(), "")
	}
	return ""
}

var injectionFailurePattern = regexp.MustCompile(`ValidatingAdmissionPolicy 'holdfast|calling webhook "[^"]*holdfast\.dev"`)

// webhookProbePod returns the manifest of the pod for probeWebhook. It meets the Pod Security level "restricted", and
// declares resources so that quotas admit it.
func webhookProbePod(lock cluster.Lock) cluster.Object {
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
