package main

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"holdfast.dev/kubectl-holdfast/internal/cluster"
)

// BenchmarkStatus reports the time of "status -A" as a ratio to that of "kubectl get", for 1,000 locks with two pods each.
// The commands run alternately, and each ratio is the median of the rounds.
func BenchmarkStatus(b *testing.B) {
	s := startAPIServer(b)
	s.create(b, "/api/v1/namespaces", object{"metadata": object{"name": "shop"}})
	released := func(path string) object {
		return withJSONReplacements[any](json.RawMessage(must(os.ReadFile("../../compatibility/eaf571bc/" + path)))).(object)
	}
	lock, pod := released("resources/DistributedLock.payments.json"), released("pods/injected-holder.json")
	for i := range 1000 {
		name := fmt.Sprint("lock", i)
		lock["metadata"] = object{"name": name}
		s.create(b, holdfastAPIPath+"/namespaces/shop/distributedlocks", lock)
		for _, suffix := range []string{"-a", "-b"} {
			pod["metadata"] = object{"name": name + suffix, "labels": object{cluster.InjectLabel: "true"}, "annotations": object{cluster.LocksAnnotation: name}}
			s.create(b, "/api/v1/namespaces/shop/pods", pod)
		}
	}
	seconds := func(line string) float64 {
		began := time.Now()
		s.expect(b, line+" --server "+s.address, 0, "lock999")
		return time.Since(began).Seconds()
	}
	ratios := map[string][]float64{}
	for b.Loop() {
		own := seconds("kubectl holdfast status -A")
		ratios["x-get"] = append(ratios["x-get"], own/seconds("kubectl get dlock,pods -A"))
		ratios["x-get-json"] = append(ratios["x-get-json"], own/seconds("kubectl get dlock,pods -A -o json"))
	}
	for unit, all := range ratios {
		slices.Sort(all)
		b.ReportMetric(all[len(all)/2], unit)
	}
}
