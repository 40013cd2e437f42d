import { randomUUID } from "node:crypto";
import { isRetryable, type Response, type Sidecar } from "./sidecar.js";
import { Sleeper } from "./sleeper.js";

/** Workers that are due together wake up within this time. */
const BATCH_DELAY_MS = 5;

/** It comes from the worker itself, so a worker that has ended or is blocked does not live on through others. */
interface BatchedPoll {
  readonly lock: string;
  readonly worker: string;
  readonly fencingToken?: number;
  readonly ended?: true;
}

/**
 * The calls of `lead` on one sidecar. From the second call on, they share one connection, and their polls share
 * requests, because a request costs the sidecar many times as much as a poll in it.
 */
export class PollBatcher {
  static readonly #byUrl = new Map<string, PollBatcher>();

  readonly #path = `/v1/processes/${randomUUID()}`;
  /** What wakes the worker of each lock. */
  readonly #sleepers = new Map<string, Sleeper>();
  readonly #pending = new Map<BatchedPoll, (response?: Response) => void>();
  readonly #closeController = new AbortController();
  #state: "alone" | "shared" | "refused" = "alone";
  #isSending = false;

  private constructor(private readonly sidecar: Sidecar) {}

  static join(sidecar: Sidecar, lock: string, sleeper: Sleeper): PollBatcher {
    const batcher = PollBatcher.#byUrl.get(sidecar.url) ?? new PollBatcher(sidecar);
    PollBatcher.#byUrl.set(sidecar.url, batcher);
    if (batcher.#sleepers.set(lock, sleeper).size > 1 && batcher.#state === "alone") {
      batcher.#state = "shared";
      void sidecar.streamEvents(["GET", `${batcher.#path}/events`], () => batcher.isBatching, (data) => batcher.#onEvent(data), batcher.#closeController.signal);
    }
    return batcher;
  }

  /**
   * Must come after all work of the worker. The sidecar takes the end of the connection as proof that the work of all
   * workers has ended, so only the last one closes it.
   */
  leave(lock: string, worker: string): void {
    this.#sleepers.delete(lock);
    if (this.#sleepers.size === 0) {
      PollBatcher.#byUrl.delete(this.sidecar.url);
      this.#pending.clear();
      this.#closeController.abort();
    } else if (this.isBatching) {
      void this.poll({ lock, worker, ended: true });
    }
  }

  get isBatching(): boolean {
    return this.#state === "shared";
  }

  /** Wakes all workers if the data names no lock. */
  #onEvent(data: string): void {
    const namesAny = data.includes('"locks":["');
    for (const [lock, sleeper] of this.#sleepers) if (!namesAny || data.includes(`"${lock}"`)) sleeper.wake();
  }

  /** Never rejects. Resolves without a response if the worker must poll alone, or if the signal aborts. */
  async poll(poll: BatchedPoll, signal?: AbortSignal): Promise<Response | undefined> {
    const onAbort = (): void => {
      finish();
      this.#pending.delete(poll);
    };
    let finish: (response?: Response) => void;
    const response = new Promise<Response | undefined>((resolve) => this.#pending.set(poll, (finish = resolve)));
    signal?.addEventListener("abort", onAbort);
    if (!this.#isSending) void this.#sendLoop();
    return await response.finally(() => signal?.removeEventListener("abort", onAbort));
  }

  /** Has one request under way at a time, so a slow sidecar gets fewer and larger requests. */
  async #sendLoop(): Promise<void> {
    this.#isSending = true;
    while (this.#pending.size > 0) {
      await new Sleeper().sleep(BATCH_DELAY_MS);
      const batch = [...this.#pending];
      this.#pending.clear();
      if (batch.length === 0) break;
      const batchResponse = await this.sidecar.send(["POST", `${this.#path}/polls`, { polls: batch.map(([poll]) => poll) }], undefined, this.#closeController.signal);
      const isComplete = batchResponse.polls?.length === batch.length;
      if (!isComplete && !isRetryable(batchResponse)) this.#state = "refused";
      batch.forEach(([, finish], i) => {
        const entry = isComplete ? batchResponse.polls?.[i] : undefined;
        finish(entry ? { ...entry, status: batchResponse.status, sentAt: batchResponse.sentAt } : isRetryable(batchResponse) ? batchResponse : undefined);
      });
    }
    this.#isSending = false;
  }
}
