import { now } from "./clock.js";
import { mayRetry, RETRY_MS } from "./sidecar.js";
import { Sleeper } from "./sleeper.js";
import { POLLS_PER_LEASE, Term } from "./term.js";
import type { Lease, Work } from "./types.js";
import type { Worker } from "./worker.js";

const AT_ONCE_MS = 1000;

export async function lead<T>(worker: Worker, work: Work<Lease, T>, signal?: AbortSignal): Promise<T> {
  const { sidecar, lock } = worker;
  worker.joinProcess();
  for (;;) {
    const response = await worker.poll("Leader", signal);
    if (!response.fencingToken) {
      await worker.sleeper.sleep(worker.pollAfterMs || RETRY_MS, signal);
      continue;
    }
    const term = new Term(sidecar, lock, response, response.sentAt, signal);
    const polling = new AbortController();
    try {
      if (worker.mayStart(0, term)) {
        void keepPolling(worker, term, polling.signal);
        const begun = now();
        const result = await work(term.lease(lock, "", response.slot));
        if (term.mayWork() && now() - begun < AT_ONCE_MS) {
          const advice = "wait in the work until the lease's signal aborts, and stop that task then";
          worker.warnOnce(`the work has returned at once, so this process no longer leads; if it starts a scheduler or another task in the background, ${advice}`);
        }
        if (!term.lost()) return result;
        term.logEnd();
      }
    } catch (error) {
      if (!term.lost()) throw error;
      term.logEnd(error);
    } finally {
      polling.abort();
      await term.release(worker.resignation({ fencingToken: term.token }));
    }
    await new Sleeper().sleep(RETRY_MS, signal);
  }
}

/** Goes on while the work stops, because a hand-over waits for that. An older sidecar does not wait. */
async function keepPolling(worker: Worker, term: Term, signal: AbortSignal): Promise<void> {
  for (let delayMs = term.intervalMs(POLLS_PER_LEASE, worker.pollAfterMs); !signal.aborted; ) {
    await worker.sleeper.sleep(delayMs, signal);
    if (signal.aborted || (term.lost() && worker.pollAfterMs === 0)) return;
    const response = await worker.send([term], signal);
    if (mayRetry(response)) {
      delayMs = Math.min(RETRY_MS, term.intervalMs(POLLS_PER_LEASE));
      continue;
    }
    if (response.status === 200) worker.onPoll(response);
    term.update(response, response.sentAt);
    delayMs = term.intervalMs(POLLS_PER_LEASE, worker.pollAfterMs);
  }
}
