//go:build linux

package main

import (
	"math/rand"
	"testing"
	"time"
)

// simulate follows a sidecar that renews after each third of the lease, and whose polls fail during the silence.
func simulate(t *testing.T, lease, grace, silentFrom, silence time.Duration) (terminatedAt, killedAt, deadline time.Duration) {
	plan := newStopSchedule(grace)
	for now, nextPoll := time.Duration(0), time.Duration(0); now < time.Minute; {
		if now == nextPoll {
			if nextPoll += 250 * time.Millisecond; now < silentFrom || now >= silentFrom+silence {
				deadline = now + min(lease*9/10-now%(lease/3), 10*time.Second)
			}
		}
		terminate, kill, wait := plan.dueSignals(now, max(0, deadline-now), false)
		if terminate && terminatedAt != 0 {
			t.Fatal("a second SIGTERM")
		} else if terminate {
			terminatedAt = now
		}
		if kill {
			return terminatedAt, now, deadline
		}
		now = min(now+wait, nextPoll)
	}
	return terminatedAt, 0, deadline
}

func TestSilenceAtEveryPhaseOfRenewal(t *testing.T) {
	random := rand.New(rand.NewSource(55))
	upTo := func(most time.Duration) time.Duration { return 1 + time.Duration(random.Int63n(int64(most))) }
	for range 5000 {
		lease, grace, from, silence := 15*time.Second+upTo(time.Minute), upTo(maxGracePeriod), upTo(30*time.Second), upTo(20*time.Second)
		terminatedAt, killedAt, deadline := simulate(t, lease, grace, from, silence)
		// A recovery after SIGTERM does not save the program.
		if (silence > 10*time.Second || terminatedAt != 0) && (killedAt-terminatedAt != grace || killedAt > deadline-killMarginBeforeExpiry || terminatedAt < from) {
			t.Fatalf("lease %v, grace %v, silent at %v for %v: SIGTERM at %v, SIGKILL at %v", lease, grace, from, silence, terminatedAt, killedAt)
		}
		if at, _, _ := simulate(t, 10*time.Second, 2*time.Second, from, 2*time.Second); at != 0 {
			t.Fatalf("two seconds of silence at %v stop a program with the defaults", from)
		}
		if short := upTo(10 * time.Second); short*9/10 >= minValidityToStart(grace) {
			if at, _, _ := simulate(t, short, grace, 0, 0); at != 0 {
				t.Fatalf("a program starts with lease %v and grace %v, and stops without a fault", short, grace)
			}
		}
	}
}

func TestHandOverLastsWhileTheSidecarExtendsTheValidity(t *testing.T) {
	plan := newStopSchedule(time.Second)
	if terminate, kill, wait := plan.dueSignals(0, 8*time.Second, true); !terminate || kill || wait != 8*time.Second-killMarginBeforeExpiry {
		t.Error(terminate, kill, wait)
	}
	if terminate, kill, _ := plan.dueSignals(time.Hour, killMarginBeforeExpiry+1, true); terminate || kill {
		t.Error(terminate, kill)
	}
	if _, kill, _ := plan.dueSignals(time.Hour, killMarginBeforeExpiry, true); !kill {
		t.Error("no SIGKILL")
	}
}

func TestEndingPodHasTimeWhileRenewalsSucceed(t *testing.T) {
	plan := newStopSchedule(time.Second)
	plan.onPodTermination()
	if terminate, kill, _ := plan.dueSignals(time.Hour, killMarginBeforeExpiry+1, true); terminate || kill {
		t.Error(terminate, kill)
	}
	if _, kill, _ := plan.dueSignals(time.Hour, killMarginBeforeExpiry, true); !kill {
		t.Error("no SIGKILL")
	}
}
