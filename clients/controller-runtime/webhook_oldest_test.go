//go:build !newest

package holdfastctrl_test

import (
	"context"

	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	ctrl "sigs.k8s.io/controller-runtime"
)

type defaulter struct{}

func (defaulter) Default(context.Context, runtime.Object) error { return nil }

// addWebhook has the form that Kubebuilder generated for controller-runtime 0.22. It stops compiling if go.mod requires
// a later version, and so would such projects.
func addWebhook(mgr ctrl.Manager) error {
	return ctrl.NewWebhookManagedBy(mgr).For(&core.ConfigMap{}).WithDefaulter(defaulter{}).Complete()
}
