package holdfastctrl

import (
	"context"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// A termCache wraps the manager's cache for one leadership term. Event handlers are removed when the term ends, while
// the informers and their indexes are shared by all terms.
type termCache struct {
	cache.Cache
	termCtx context.Context
}

// IndexField adds an index. It ignores the conflict if an earlier call of the setup function has already added it.
func (c termCache) IndexField(ctx context.Context, kind client.Object, field string, values client.IndexerFunc) error {
	err := c.Cache.IndexField(ctx, kind, field, values)
	// Match the message, because client-go has no error type for this case.
	if err != nil && strings.Contains(err.Error(), "indexer conflict") {
		return nil
	}
	return err
}

func (c termCache) GetInformer(ctx context.Context, kind client.Object, options ...cache.InformerGetOption) (cache.Informer, error) {
	return c.removeHandlersAtTermEnd(c.Cache.GetInformer(ctx, kind, options...))
}

func (c termCache) GetInformerForKind(ctx context.Context, kind schema.GroupVersionKind, options ...cache.InformerGetOption) (cache.Informer, error) {
	return c.removeHandlersAtTermEnd(c.Cache.GetInformerForKind(ctx, kind, options...))
}

// removeHandlersAtTermEnd wraps an informer so that its event handlers are removed when the term ends. Controllers
// never remove their handlers themselves.
func (c termCache) removeHandlersAtTermEnd(informer cache.Informer, err error) (cache.Informer, error) {
	if err != nil {
		return nil, err
	}
	return addHandlerInterceptingInformer{informer, func(handler toolscache.ResourceEventHandler, options toolscache.HandlerOptions) (toolscache.ResourceEventHandlerRegistration, error) {
		registration, err := informer.AddEventHandlerWithOptions(handler, options)
		if err == nil {
			context.AfterFunc(c.termCtx, func() { _ = informer.RemoveEventHandler(registration) })
		}
		return registration, err
	}}, nil
}

// An addHandlerInterceptingInformer is an informer that routes all AddEventHandler variants through addHandler.
type addHandlerInterceptingInformer struct {
	cache.Informer
	addHandler func(toolscache.ResourceEventHandler, toolscache.HandlerOptions) (toolscache.ResourceEventHandlerRegistration, error)
}

func (i addHandlerInterceptingInformer) AddEventHandler(handler toolscache.ResourceEventHandler) (toolscache.ResourceEventHandlerRegistration, error) {
	return i.addHandler(handler, toolscache.HandlerOptions{})
}

func (i addHandlerInterceptingInformer) AddEventHandlerWithResyncPeriod(handler toolscache.ResourceEventHandler, period time.Duration) (toolscache.ResourceEventHandlerRegistration, error) {
	return i.addHandler(handler, toolscache.HandlerOptions{ResyncPeriod: &period})
}

func (i addHandlerInterceptingInformer) AddEventHandlerWithOptions(handler toolscache.ResourceEventHandler, options toolscache.HandlerOptions) (toolscache.ResourceEventHandlerRegistration, error) {
	return i.addHandler(handler, options)
}
