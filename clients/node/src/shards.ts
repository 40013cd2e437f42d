import { setMaxListeners } from "node:events";
import { shardOf } from "./formats.js";
import type { Candidate } from "./leader.js";
import { lockPath, type Response, RETRY_MS, type ShardGrant, type Sidecar } from "./sidecar.js";
import { Sleeper } from "./sleeper.js";
import { POLLS_PER_LEASE, Term } from "./term.js";
import type { Shard, Work } from "./types.js";

const LONGEST_BACKOFF_MS = 30_000;

/** Starts and stops the work of each shard, as the sidecar's responses say. */
export class ShardRun {
  readonly #stop = new AbortController();
  readonly #sleeper = new Sleeper();
  readonly #running = new Map<number, Term>();
  readonly #failures = new Map<number, { backoffMs: number; at: number }>();
  #of = 0;

  constructor(
    private readonly sidecar: Sidecar,
    private readonly lock: string,
    private readonly candidate: Candidate,
    private readonly work: Work<Shard, unknown>,
  ) {
    setMaxListeners(Infinity, this.#stop.signal);
  }

  async run(signal?: AbortSignal): Promise<never> {
    let response = await this.sidecar.state(this.lock, "Shards", signal);
    void this.sidecar.watch(this.lock, this.#sleeper, this.#stop.signal);
    try {
      for (; ; response = await this.sidecar.state(this.lock, "Shards", signal)) {
        this.#update(response);
        const intervals = [...this.#running.values()].map((term) => term.intervalMs(POLLS_PER_LEASE));
        await this.#sleeper.sleep(Math.min(1000, ...intervals), signal);
      }
    } catch (reason) {
      this.#stop.abort(reason);
      await this.#drain();
      throw reason;
    }
  }

  #update({ of, shards = [], leaving = [], sentAt }: Response): void {
    if (of === undefined) return;
    if (this.#running.size === 0) this.#of = of;
    // With another number of shards, any old shard may have rows of a new one, so all old work ends first.
    const grants = of === this.#of ? [...shards, ...leaving.map((grant) => ({ ...grant, handingOver: true }))] : [];
    for (const [number, term] of this.#running) term.update(grants.find(({ shard }) => shard === number) ?? {}, sentAt);
    for (const grant of grants) {
      if (!this.#running.has(grant.shard)) void this.#own(grant, of, sentAt);
    }
  }

  async #own(grant: ShardGrant, of: number, sentAt: number): Promise<void> {
    const { shard: number, shardSelector: selector } = grant;
    const term = new Term(this.sidecar, grant, sentAt, this.#stop.signal);
    this.#running.set(number, term);
    if (this.candidate.mayStart(number, term)) {
      const lease = term.lease(this.lock, "", number);
      await this.#repeat(term, { ...lease, number, of, selector, owns: (key) => shardOf(key, of) === number });
    }
    await term.release(["POST", `${lockPath(this.lock)}/resign`, { shard: number, fencingToken: term.token }]);
    this.#running.delete(number);
    this.#sleeper.wake();
  }

  async #repeat(term: Term, shard: Shard): Promise<void> {
    const failure = this.#failures.get(shard.number);
    await term.sleeper.sleep(failure ? failure.at + failure.backoffMs - performance.now() : 0, term.signal);
    try {
      for (; term.mayWork(); await term.sleeper.sleep(1000, term.signal)) {
        await this.work(shard);
        this.#failures.delete(shard.number);
      }
    } catch (error) {
      if (!term.mayWork()) return;
      const backoffMs = Math.min(2 * (this.#failures.get(shard.number)?.backoffMs ?? 500), LONGEST_BACKOFF_MS);
      this.#failures.set(shard.number, { backoffMs, at: performance.now() });
      console.error(`holdfast: the work has failed, so this pod gives up shard ${shard.number} of ${this.lock}:`, error);
    }
  }

  /** Renews the shards until their work has ended. Only then does the pod leave, because that ends all renewals. */
  async #drain(): Promise<void> {
    for (; this.#running.size > 0; await this.#sleeper.sleep(RETRY_MS)) {
      this.#update(await this.sidecar.send(["GET", `${lockPath(this.lock)}?more=false`], 1000));
    }
    this.#update(await this.sidecar.send(["POST", `${lockPath(this.lock)}/resign`], 1000));
    while (this.#running.size > 0) await this.#sleeper.sleep(RETRY_MS);
  }
}
