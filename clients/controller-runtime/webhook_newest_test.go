//go:build newest

package holdfastctrl_test

import (
	"context"

	core "k8s.io/api/core/v1"
	ctrl "sigs.k8s.io/controller-runtime"
)

type defaulter struct{}

func (defaulter) Default(context.Context, *core.ConfigMap) error { return nil }

// addWebhook has the form of controller-runtime 0.23 and later.
func addWebhook(mgr ctrl.Manager) error {
	return ctrl.NewWebhookManagedBy(mgr, &core.ConfigMap{}).WithDefaulter(defaulter{}).Complete()
}
