package upgrade

import (
	"cmp"
	"slices"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

// groupPods partitions pods into groups whose members must be upgraded one at a time. A group has the pods of one
// workload, and of all workloads that compete with it for a lock other than a Mutex. Pods that are terminating,
// finished or without a sidecar are omitted.
func groupPods(pods []cluster.Pod, locks []cluster.Lock) [][]cluster.Pod {
	type key struct{ namespace, kind, name string }
	// parent is a union-find forest over workloads and locks.
	parent := map[key]key{}
	root := func(k key) key {
		for next, ok := parent[k]; ok; next, ok = parent[k] {
			k = next
		}
		return k
	}
	rootOf := func(pod cluster.Pod) key {
		return root(key{pod.Metadata.Namespace, pod.Workload().Kind, pod.Workload().Name})
	}
	isMutex := map[key]bool{}
	for _, lock := range locks {
		isMutex[key{lock.Metadata.Namespace, "", lock.Metadata.Name}] = lock.IsMutex()
	}

	pods = slices.DeleteFunc(slices.Clone(pods), func(pod cluster.Pod) bool { return pod.IsTerminatingOrFinished() || !pod.HasSidecar() })
	slices.SortFunc(pods, func(a, b cluster.Pod) int { return cmp.Compare(a.String(), b.String()) })
	for _, pod := range pods {
		for _, name := range pod.LockNames() {
			lock := key{pod.Metadata.Namespace, "", name}
			if !isMutex[lock] && rootOf(pod) != root(lock) {
				parent[rootOf(pod)] = root(lock)
			}
		}
	}

	var all [][]cluster.Pod
	indexByRoot := map[key]int{}
	for _, pod := range pods {
		index, ok := indexByRoot[rootOf(pod)]
		if !ok {
			index = len(all)
			indexByRoot[rootOf(pod)] = index
			all = append(all, nil)
		}
		all[index] = append(all[index], pod)
	}
	return all
}
