package upgrade

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
	"holdfast.dev/kubectl-holdfast/internal/rules"
)

// maxConcurrentPreflightChecks limits the number of concurrent checks, and so the load on the image registry.
const maxConcurrentPreflightChecks = 10

// exitCodeInvalidConfiguration is the sidecar's exit code if it rejects one of its environment variables.
const exitCodeInvalidConfiguration = 2

// errConfigurationRejected means that the sidecar of an image check has exited with exitCodeInvalidConfiguration.
var errConfigurationRejected = errors.New("it rejects the test's configuration")

// An imageCheck tests that a sidecar image starts, by running it in a temporary pod. modelPod is an application pod
// that runs this image now, or will after the upgrade. The temporary pod copies its settings, and runs on the same
// Kubernetes node.
type imageCheck struct {
	modelPod cluster.Pod
	image    string
}

// planImageChecks returns the image checks that must pass before these pods are upgraded.
//
//   - The new image is checked once for each combination of Kubernetes node, pull policy and pull secrets. A failed
//     pull would leave a pod without a sidecar, because the kubelet stops the old sidecar first.
//   - Each running image is checked once, because the plan relies on it to have saved its leases.
func planImageChecks(pods []cluster.Pod, image string) []imageCheck {
	type pullConfig struct{ image, machine, pullPolicy, secrets string }
	var checks []imageCheck
	seen := map[pullConfig]bool{}
	add := func(w pullConfig, c imageCheck) {
		if !seen[w] {
			seen[w] = true
			checks = append(checks, c)
		}
	}
	for _, pod := range pods {
		sidecar, secrets := pod.Sidecar(), string(pod.Spec.ImagePullSecrets)
		if secrets != "" {
			secrets += pod.Metadata.Namespace
		}
		add(pullConfig{image, pod.Spec.NodeName, sidecar.ImagePullPolicy, secrets}, imageCheck{pod, image})
		if canSaveLeases(pod) && cluster.HasStarted(pod.SidecarStatus()) {
			add(pullConfig{image: sidecar.Image}, imageCheck{pod, sidecar.Image})
		}
	}
	return checks
}

// manifest returns the temporary pod of the check. It copies the model pod's settings, so that the policies that
// admitted that pod admit this one too. Its sidecar acquires no lock, as in a pod copied by kubectl debug.
func (c imageCheck) manifest(name string, seconds int) cluster.Object {
	pod, sidecar := c.modelPod, c.modelPod.Sidecar()
	// Only a sidecar that can save and resume leases starts without HOLDFAST_LOCKS and accepts HOLDFAST_START=Immediately.
	// Any other exits with exitCodeInvalidConfiguration.
	env := []cluster.Object{
		{"name": "HOLDFAST_POD", "value": name}, {"name": "HOLDFAST_INJECT_LABEL", "value": "false"}, {"name": "HOLDFAST_START", "value": "Immediately"},
	}
	return cluster.Object{
		"apiVersion": "v1",
		"kind":       "Pod",
		"metadata": cluster.Object{
			"name":        name,
			"labels":      cluster.Object{"app.kubernetes.io/name": "holdfast-image-check", "sidecar.istio.io/inject": "false"},
			"annotations": cluster.Object{"linkerd.io/inject": "disabled"},
			// If the plugin is killed, activeDeadlineSeconds stops this pod, and Kubernetes deletes it with its owner.
			"ownerReferences": []cluster.Object{{"apiVersion": "v1", "kind": "Pod", "name": pod.Metadata.Name, "uid": pod.Metadata.UID}},
		},
		"spec": cluster.Object{
			"activeDeadlineSeconds":         seconds,
			"nodeName":                      pod.Spec.NodeName, // This bypasses the scheduler, so a cordon does not matter.
			"tolerations":                   pod.Spec.Tolerations,
			"serviceAccountName":            pod.Spec.ServiceAccountName,
			"imagePullSecrets":              pod.Spec.ImagePullSecrets,
			"securityContext":               pod.Spec.SecurityContext,
			"runtimeClassName":              pod.Spec.RuntimeClassName,
			"automountServiceAccountToken":  false,
			"enableServiceLinks":            false,
			"restartPolicy":                 "Never",
			"terminationGracePeriodSeconds": 1,
			"containers": []cluster.Object{{
				"name":            "check",
				"image":           c.image,
				"imagePullPolicy": sidecar.ImagePullPolicy,
				"resources":       sidecar.Resources,
				"securityContext": sidecar.SecurityContext,
				"env":             env,
				"startupProbe": cluster.Object{
					"httpGet":          cluster.Object{"path": "/startupz", "port": cluster.HealthPort},
					"periodSeconds":    1,
					"failureThreshold": seconds,
				},
				"terminationMessagePolicy": "FallbackToLogsOnError",
			}},
		},
	}
}

// interpretImageCheckPod interprets the status of a check's pod. It returns nil once the image has proved to start.
func interpretImageCheckPod(pod cluster.Pod) error {
	var status corev1.ContainerStatus
	for _, each := range pod.Status.ContainerStatuses {
		if each.Name == "check" {
			status = each
		}
	}
	switch ended := status.State.Terminated; {
	case ended != nil && ended.ExitCode == exitCodeInvalidConfiguration:
		return permanentError{fmt.Errorf("%w: %s", errConfigurationRejected, cluster.DescribeState(status.State))}
	case cluster.HasStarted(status):
		return nil
	case pod.Status.Phase == corev1.PodFailed && pod.Status.Message != "":
		return permanentError{errors.New(pod.Status.Message)}
	case ended != nil || cluster.CannotStart(status.State):
		return permanentError{errors.New(cluster.DescribeState(status.State))}
	case status.State.Running != nil:
		return errors.New("it runs, but does not answer as a sidecar does")
	}
	return fmt.Errorf("its container is %s", cluster.DescribeState(status.State))
}

// checkImages runs the image checks for these pods, and fails unless all pass.
func (u *upgrader) checkImages(ctx context.Context, pods []cluster.Pod) error {
	checks := planImageChecks(pods, u.planner.image)
	u.printLine("", "starting %s to try the image", rules.FormatCount(len(checks), "pod"))
	return firstError(inParallel(ctx, maxConcurrentPreflightChecks, checks, func(ctx context.Context, c imageCheck) error {
		if err := u.runImageCheck(ctx, c); err != nil {
			return fmt.Errorf("%s does not start in namespace %s on Kubernetes node %s: %w\n%s",
				c.image, c.modelPod.Metadata.Namespace, c.modelPod.Spec.NodeName, err, c.adviceAfterFailure(err))
		}
		return nil
	}))
}

// adviceAfterFailure tells the user what to do about a failed check. It does not offer --skip-image-check for a sidecar
// that has rejected the configuration, because the pods would then lose their leases.
func (c imageCheck) adviceAfterFailure(err error) string {
	switch {
	case !errors.Is(err, errConfigurationRejected):
		return "Correct the image, its pull secret or what refuses the pod. If you know that the image starts, use --skip-image-check"
	case c.image == c.modelPod.Sidecar().Image:
		return fmt.Sprintf("%v runs this image, which is too old to be replaced in place, because it may not save its leases; %s", c.modelPod, recreateAdvice(c.modelPod))
	}
	return "This image is no sidecar, or is too old to resume leases. Use the sidecar of this release or of the previous one"
}

func (u *upgrader) runImageCheck(ctx context.Context, c imageCheck) error {
	// Choose the name here, so that the pod can be deleted even if the response to its creation is lost.
	namespace, name := c.modelPod.Metadata.Namespace, newCheckPodName()
	defer func() {
		if err := u.api.DeletePodByName(namespace, name); err != nil {
			u.printLine("!!", "%v; run kubectl -n %s delete pod %s", err, namespace, name)
		}
	}()
	var pod cluster.Pod
	err := u.pollUntil(ctx, func() (err error) {
		pod, err = u.api.CreatePod(namespace, c.manifest(name, int(u.timeout.Seconds())+60), false)
		// Retry only quota errors, because the quota may have room again when another check has finished.
		if err != nil && !strings.Contains(err.Error(), "exceeded quota") && !strings.Contains(err.Error(), "resourcequotas") {
			return permanentError{err}
		}
		return err
	})
	if err != nil {
		return err
	}
	return u.pollUntil(ctx, func() error {
		current, err := u.api.RereadPod(pod)
		if errors.Is(err, cluster.ErrPodGone) {
			return permanentError{errors.New("something has deleted the pod that tried the image")}
		} else if err == nil {
			err = interpretImageCheckPod(current)
		}
		return err
	})
}

func newCheckPodName() string {
	return fmt.Sprintf("holdfast-image-check-%08x", rand.Uint32())
}

// injectedImage finds out which sidecar image new pods get, by creating a pod as a dry run. That needs no permission
// outside the namespace, and includes other webhooks' changes to the image. The dry-run pod copies an existing pod. Up
// to five are tried, because a pod's lock may have been deleted, or its namespace's quota may be full.
func (u *upgrader) injectedImage(groups [][]cluster.Pod) (string, error) {
	var err error
	for _, group := range groups[:min(len(groups), 5)] {
		model := group[0]
		manifest := imageCheck{model, model.Sidecar().Image}.manifest(newCheckPodName(), 1)
		metadata := manifest["metadata"].(cluster.Object)
		metadata["labels"].(cluster.Object)[cluster.InjectLabel] = "true"
		metadata["annotations"].(cluster.Object)[cluster.LocksAnnotation] = model.Metadata.Annotations[cluster.LocksAnnotation]

		var pod cluster.Pod
		if pod, err = u.api.CreatePod(model.Metadata.Namespace, manifest, true); err != nil {
			continue
		}
		if pod.HasSidecar() {
			return pod.Sidecar().Image, nil
		}
		err = errors.New("a new pod gets no sidecar")
	}
	return "", err
}
