package holdfastctrl

import (
	"cmp"
	"context"
	"sync"

	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/manager"
)

// A warmable is a controller that can start its informers before it is elected.
type warmable interface{ Warmup(context.Context) error }

// cacheProvider matches a runnable that owns an informer cache, such as an additional cluster.
type cacheProvider interface{ GetCache() cache.Cache }

// A warmUpManager is the manager that Lead passes to the first setup call, to fill the informer caches before this pod
// leads. Its controllers only start the informers for their watches, and never queue or reconcile anything. The real
// controllers cannot be used for this: on a standby, nothing drains their work queues, which would grow with every
// object that ever existed.
type warmUpManager struct {
	manager.Manager

	mu          sync.Mutex
	controllers []warmable
	caches      []manager.Runnable
}

func (w *warmUpManager) Add(runnable manager.Runnable) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if it, ok := runnable.(warmable); ok {
		w.controllers = append(w.controllers, it)
	} else if _, ok := runnable.(cacheProvider); ok {
		w.caches = append(w.caches, runnable)
	}
	return nil
}

// run starts the informers of all added controllers. It always returns nil, because a watch that cannot start should
// only be fatal for a leader. The controllers log their own errors.
func (w *warmUpManager) run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var warming sync.WaitGroup
	w.mu.Lock()
	// Start the caches that setup has added, such as those of other clusters. A watch blocks until its cache runs.
	for _, each := range w.caches {
		go func() { _ = each.Start(ctx) }()
	}
	for _, each := range w.controllers {
		warming.Go(func() { _ = each.Warmup(ctx) })
	}
	w.mu.Unlock()
	warming.Wait()
	return nil
}

func (*warmUpManager) Elected() <-chan struct{} { return nil }

func (w *warmUpManager) GetControllerOptions() config.Controller {
	options := w.Manager.GetControllerOptions()
	options.EnableWarmup = cmp.Or(options.EnableWarmup, new(true))
	return options
}

func (w *warmUpManager) GetCache() cache.Cache { return warmUpCache{w.Manager.GetCache()} }

// A warmUpCache starts informers but replaces their event handlers with no-ops, so that no work is queued.
type warmUpCache struct{ cache.Cache }

func (c warmUpCache) GetInformer(ctx context.Context, kind client.Object, options ...cache.InformerGetOption) (cache.Informer, error) {
	informer, err := c.Cache.GetInformer(ctx, kind, options...)
	if err != nil {
		return nil, err
	}
	return addHandlerInterceptingInformer{informer, func(_ toolscache.ResourceEventHandler, options toolscache.HandlerOptions) (toolscache.ResourceEventHandlerRegistration, error) {
		return informer.AddEventHandlerWithOptions(toolscache.ResourceEventHandlerFuncs{}, options)
	}}, nil
}
