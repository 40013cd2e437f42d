//go:build linux

package main

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// BenchmarkLateKill measures how long four busy processes go on after their SIGKILL was due, if they share a CPU limit
// with the supervisor. The margin must exceed that. It needs root and cgroup v1:
//
//	go test -run - -bench LateKill -benchtime 10x
func BenchmarkLateKill(b *testing.B) {
	for _, millicores := range []int{1000, 250, 100, 50, 20} {
		b.Run(fmt.Sprint(millicores, "m"), func(b *testing.B) {
			var late []int64
			for range b.N {
				late = append(late, measureKillDelay(b, millicores).Milliseconds())
			}
			slices.Sort(late)
			b.ReportMetric(float64(late[b.N/2]), "median-ms")
			b.ReportMetric(float64(late[b.N-1]), "worst-ms")
		})
	}
}

func measureKillDelay(b *testing.B, millicores int) time.Duration {
	group, err := os.MkdirTemp("/sys/fs/cgroup/cpu", "holdfast-")
	if err != nil {
		b.Fatal(err)
	}
	defer os.Remove(group)
	p := newPod(b)
	run := p.scriptCommand(`trap '' TERM; for i in 1 2 3 4; do while :; do echo ${EPOCHREALTIME/./}; for ((j=0; j<50; j++)); do :; done; done >>steps & done; echo working; wait`, "--once")
	run.Args = append([]string{"sh", "-c", `echo $$ >$0/cgroup.procs && exec unshare --pid --kill-child --mount-proc "$@"`, group}, run.Args...)
	run.Path, run.Err = exec.LookPath("sh")
	p.start(run, "working")
	p.injectSidecarFault(func(_ http.ResponseWriter, r *http.Request) {
		<-r.Context().Done()
		panic(http.ErrAbortHandler)
	})
	limitErr := os.WriteFile(group+"/cpu.cfs_quota_us", []byte(strconv.Itoa(100*millicores)), 0)
	p.expectExit(run, exitCodeInterrupted)
	steps, err := os.ReadFile(filepath.Join(p.dir, "steps"))
	if err = errors.Join(err, limitErr); err != nil {
		b.Fatal(err)
	}
	last, _ := strconv.ParseInt(slices.Max(strings.Fields(string(steps))), 10, 64)
	return time.UnixMicro(last).Sub(time.UnixMilli(p.validUntilMs.Load())) + killMarginBeforeExpiry
}
