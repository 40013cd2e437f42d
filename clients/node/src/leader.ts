import { NestedError } from "./errors.js";
import { lockPath, RETRY_MS, type Sidecar } from "./sidecar.js";
import { Sleeper } from "./sleeper.js";
import { POLLS_PER_LEASE, Term } from "./term.js";
import type { Lease, Work } from "./types.js";

/** This process's part in a lock of mode Leader or Shards. */
export class Candidate {
  /** The sidecar cannot tell two clients of a pod apart, so they share their candidates. */
  static readonly #all = new Map<string, Candidate>();

  /** The last one of each shard. */
  readonly #tokens = new Map<number, number>();
  #isRunning = false;

  static async campaign<T>(sidecar: Sidecar, lock: string, run: (self: Candidate) => Promise<T>): Promise<T> {
    const self = Candidate.#all.get(sidecar.url + lockPath(lock)) ?? new Candidate();
    Candidate.#all.set(sidecar.url + lockPath(lock), self);
    if (self.#isRunning) throw new NestedError(`this process already runs work for ${lock}; do both in the same call`);
    self.#isRunning = true;
    try {
      return await run(self);
    } finally {
      self.#isRunning = false;
    }
  }

  /** Allows each token once. Its resignation may still be on its way, and would release the lock under new work. */
  mayStart(shard: number, term: Term): boolean {
    const isNew = this.#tokens.get(shard) !== term.token;
    this.#tokens.set(shard, term.token);
    return isNew && term.mayWork();
  }
}

export function lead<T>(sidecar: Sidecar, lock: string, work: Work<Lease, T>, signal?: AbortSignal): Promise<T> {
  return Candidate.campaign(sidecar, lock, async (self) => {
    for (; ; await new Sleeper().sleep(RETRY_MS, signal)) {
      const response = await sidecar.state(lock, "Leader", signal);
      if (!response.fencingToken) continue;
      const term = new Term(sidecar, response, response.sentAt, signal);
      const events = new AbortController();
      try {
        if (!self.mayStart(0, term)) continue;
        void sidecar.watch(lock, term.sleeper, events.signal);
        void term.renew(["GET", lockPath(lock)], POLLS_PER_LEASE);
        return await term.guard(() => work(term.lease(lock, "", response.slot)));
      } catch (error) {
        if (!term.lost()) throw error;
      } finally {
        events.abort();
        await term.release(["POST", `${lockPath(lock)}/resign`, { fencingToken: term.token }]);
      }
    }
  });
}
