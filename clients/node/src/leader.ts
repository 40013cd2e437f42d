import { now } from "./clock.js";
import { isRetryable, RETRY_DELAY_MS } from "./sidecar.js";
import { Sleeper } from "./sleeper.js";
import { POLLS_PER_LEASE, Term } from "./term.js";
import type { Lease, Work, WorkerOptions } from "./types.js";
import type { Worker } from "./worker.js";

/**
 * A leader's work function that returns faster than this causes a warning. It has probably started a background task
 * and returned, which gives up the leadership.
 */
const MIN_EXPECTED_LEADER_WORK_DURATION_MS = 1000;

/** Implements `Holdfast.lead`: campaigns and runs the work until it settles during a term or the signal aborts. */
export async function lead<T>(worker: Worker, work: Work<Lease, T>, { signal, exitOnOverrun = true }: WorkerOptions): Promise<T> {
  const { sidecar, lock } = worker;
  worker.joinBatcher();
  for (;;) {
    const response = await worker.pollWithRetry("Leader", signal);
    if (!response.fencingToken) {
      await worker.sleeper.sleep(worker.pollAfterMs, signal);
      continue;
    }
    const term = new Term(sidecar, lock, response, response.sentAt, signal);
    const polling = new AbortController();
    try {
      if (worker.tryClaimFencingToken(0, term)) {
        void pollDuringTerm(worker, term, polling.signal);
        const startedAt = now();
        const result = await term.runWork(exitOnOverrun && !response.inMemory, () => work(term.newLease(lock, "", response.slot)));
        if (term.mayWork() && now() - startedAt < MIN_EXPECTED_LEADER_WORK_DURATION_MS) {
          const advice = "wait in the work until the lease's signal aborts, and stop that task then";
          worker.warnOnce(`the work has returned at once, so this process no longer leads; if it starts a scheduler or another task in the background, ${advice}`);
        }
        if (!term.checkLoss()) return result;
        term.logStopReason();
      }
    } catch (error) {
      if (!term.checkLoss()) throw error;
      term.logStopReason(error);
    } finally {
      polling.abort();
      await term.release(worker.newResignRequest({ fencingToken: term.token }));
    }
    await new Sleeper().sleep(RETRY_DELAY_MS, signal);
  }
}

/**
 * Polls the sidecar to extend the leader's validity until the signal aborts. It continues after the work was told to
 * stop, because the polls make a hand-over wait until the work has settled.
 */
async function pollDuringTerm(worker: Worker, term: Term, signal: AbortSignal): Promise<void> {
  for (let delayMs = term.refreshIntervalMs(POLLS_PER_LEASE, worker.pollAfterMs); !signal.aborted; ) {
    await worker.sleeper.sleep(delayMs, signal);
    if (signal.aborted) return;
    const response = await worker.pollOnce([term], signal);
    if (isRetryable(response)) {
      delayMs = Math.min(RETRY_DELAY_MS, term.refreshIntervalMs(POLLS_PER_LEASE));
      continue;
    }
    if (response.status === 200) worker.recordPollInterval(response);
    term.update(response, response.sentAt);
    delayMs = term.refreshIntervalMs(POLLS_PER_LEASE, worker.pollAfterMs);
  }
}
