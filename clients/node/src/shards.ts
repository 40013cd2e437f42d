import { now } from "./clock.js";
import { shardOf } from "./formats.js";
import { LongRoundMonitor } from "./rounds.js";
import { type Response, RETRY_DELAY_MS, type ShardGrant } from "./sidecar.js";
import { newAbortController } from "./signals.js";
import { POLLS_PER_LEASE, Term } from "./term.js";
import type { Shard, Work } from "./types.js";
import type { Worker } from "./worker.js";

const MAX_SHARD_BACKOFF_MS = 30_000;

/** Implements one `runShards` call. It starts and stops the work of each shard according to the sidecar's responses. */
export class ShardRunner {
  readonly #stopController = newAbortController();
  readonly #runningTermsByShard = new Map<number, Term>();
  readonly #lastFailureByShard = new Map<number, { backoffMs: number; at: number }>();
  readonly #roundStartTimeByShard = new Map<number, number>();
  readonly #roundMonitor: LongRoundMonitor;
  #shardCount = 0;

  constructor(
    private readonly worker: Worker,
    private readonly work: Work<Shard, unknown>,
    private exitsOnOverrun = true,
  ) {
    this.#roundMonitor = new LongRoundMonitor(worker.lock);
  }

  async run(signal?: AbortSignal): Promise<never> {
    const { worker } = this;
    // Verify first that the lock has mode Shards. If it had mode Leader, a poll with a worker ID could make this call
    // the leader.
    await worker.sidecar.readLockState(worker.lock, "Shards", signal);
    try {
      for (;;) {
        this.#applyResponse(await worker.pollWithRetry("Shards", signal, [...this.#runningTermsByShard.values()]));
        const intervals = [...this.#runningTermsByShard.values()].map((term) => term.refreshIntervalMs(POLLS_PER_LEASE, worker.pollAfterMs));
        await worker.sleeper.sleep(Math.min(worker.pollAfterMs, ...intervals), signal);
      }
    } catch (reason) {
      this.#stopController.abort(reason);
      await this.#finishWorkAndResign();
      throw reason;
    }
  }

  /** Updates the terms of the running shards from a poll response, and starts work for newly granted shards. */
  #applyResponse({ of, shards = [], leaving = [], sentAt, handOverTimeoutMs, inMemory }: Response): void {
    if (of === undefined) return;
    if (inMemory) this.exitsOnOverrun = false;
    const warning = this.#roundMonitor.nextWarning(this.#roundStartTimeByShard, handOverTimeoutMs, now());
    if (warning) console.warn(`holdfast: ${warning}`);
    if (this.#runningTermsByShard.size === 0) this.#shardCount = of;
    // If the shard count has changed, an old shard can overlap with any new one, so stop all old work first.
    const grants = of === this.#shardCount ? [...shards, ...leaving.map((grant) => ({ ...grant, handingOver: true }))] : [];
    for (const [number, term] of this.#runningTermsByShard) term.update(grants.find(({ shard }) => shard === number) ?? {}, sentAt);
    for (const grant of grants) {
      if (!this.#runningTermsByShard.has(grant.shard)) void this.#runTerm(grant, of, sentAt);
    }
  }

  /** Runs the work of a newly granted shard until it fails or must stop, and then releases the shard. */
  async #runTerm(grant: ShardGrant, of: number, sentAt: number): Promise<void> {
    const { shard: number, shardSelector: selector } = grant;
    const term = new Term(this.worker.sidecar, `shard ${number} of ${this.worker.lock}`, grant, sentAt, this.#stopController.signal);
    this.#runningTermsByShard.set(number, term);
    if (this.worker.tryClaimFencingToken(number, term)) {
      const lease = term.newLease(this.worker.lock, "", number);
      await this.#runRounds(term, { ...lease, number, of, selector, owns: (key) => shardOf(key, of) === number });
    }
    await term.release(this.worker.newResignRequest({ shard: number, fencingToken: term.token }));
    this.#runningTermsByShard.delete(number);
    this.worker.sleeper.wake();
  }

  /** Waits for the shard's backoff, and then calls the work function repeatedly until it fails or must stop. */
  async #runRounds(term: Term, shard: Shard): Promise<void> {
    const failure = this.#lastFailureByShard.get(shard.number);
    await term.sleeper.sleep(failure ? failure.at + failure.backoffMs - now() : 0, term.signal);
    try {
      for (; term.mayWork(); await term.sleeper.sleep(1000, term.signal)) {
        await term.runWork(this.exitsOnOverrun, () => this.#runRound(shard));
        this.#lastFailureByShard.delete(shard.number);
      }
      term.logStopReason();
    } catch (error) {
      if (!term.mayWork()) return term.logStopReason(error);
      const backoffMs = Math.min(2 * (this.#lastFailureByShard.get(shard.number)?.backoffMs ?? 500), MAX_SHARD_BACKOFF_MS);
      this.#lastFailureByShard.set(shard.number, { backoffMs, at: now() });
      console.error(`holdfast: the work has failed, so this pod gives up ${term.name}:`, error);
    }
  }

  async #runRound(shard: Shard): Promise<void> {
    this.#roundStartTimeByShard.set(shard.number, now());
    try {
      await this.work(shard);
    } finally {
      this.#roundStartTimeByShard.delete(shard.number);
    }
  }

  /**
   * Keeps renewing the shards until their work has settled, and then resigns from the lock. Resigning earlier would
   * stop the renewals.
   */
  async #finishWorkAndResign(): Promise<void> {
    for (; this.#runningTermsByShard.size > 0; await this.worker.sleeper.sleep(RETRY_DELAY_MS)) {
      this.#applyResponse(await this.worker.sidecar.send(this.worker.newRequest("?more=false", this.#runningTermsByShard.values()), 1000));
    }
    this.#applyResponse(await this.worker.sidecar.send(this.worker.newResignRequest(), 1000));
    while (this.#runningTermsByShard.size > 0) await this.worker.sleeper.sleep(RETRY_DELAY_MS);
  }
}
