import { randomUUID } from "node:crypto";
import { isRetryable, type Response, type Sidecar } from "./sidecar.js";
import { Sleeper } from "./sleeper.js";

/**
 * How long the batcher collects polls before it sends them. Workers whose polls are due at the same time all wake up
 * within this delay.
 */
const BATCH_DELAY_MS = 5;

/**
 * The poll of one worker (one `lead` call) within a batch request. The sidecar treats a poll as a sign of life. So a
 * batch contains only the workers that have submitted a poll themselves, and the sidecar still notices when one has
 * finished or is blocked.
 */
interface BatchedPoll {
  readonly lock: string;
  readonly worker: string;
  readonly fencingToken?: number;
  readonly ended?: true;
}

/**
 * Combines the polls of all `lead` calls that this process makes to one sidecar. Batching starts with the second
 * concurrent call. The workers then share one event stream and send their polls in shared requests, because an HTTP
 * request costs the sidecar far more than one more poll within it.
 */
export class PollBatcher {
  static readonly #batchersByUrl = new Map<string, PollBatcher>();

  readonly #processPath = `/v1/processes/${randomUUID()}`;
  /** The sleeper of each registered worker, by lock name. Events from the sidecar wake them. */
  readonly #sleepersByLock = new Map<string, Sleeper>();
  readonly #resolversByPendingPoll = new Map<BatchedPoll, (response?: Response) => void>();
  readonly #closeController = new AbortController();
  /** "alone" until a second worker joins, "shared" while batching, and "refused" if the sidecar rejects batches, as the fake one does. */
  #batchingState: "alone" | "shared" | "refused" = "alone";
  #isSendLoopRunning = false;

  private constructor(private readonly sidecar: Sidecar) {}

  /** Registers a worker with the batcher of its sidecar, and returns that batcher. */
  static join(sidecar: Sidecar, lock: string, sleeper: Sleeper): PollBatcher {
    const batcher = PollBatcher.#batchersByUrl.get(sidecar.url) ?? new PollBatcher(sidecar);
    PollBatcher.#batchersByUrl.set(sidecar.url, batcher);
    if (batcher.#sleepersByLock.set(lock, sleeper).size > 1 && batcher.#batchingState === "alone") {
      batcher.#batchingState = "shared";
      void sidecar.streamEvents(["GET", `${batcher.#processPath}/events`], () => batcher.isBatching, (data) => batcher.#onEvent(data), batcher.#closeController.signal);
    }
    return batcher;
  }

  /**
   * Unregisters a worker, and must only be called after its work has settled. Only the last worker closes the shared
   * event stream, because the sidecar treats that as proof that the work of all workers has stopped.
   */
  leave(lock: string, worker: string): void {
    this.#sleepersByLock.delete(lock);
    if (this.#sleepersByLock.size === 0) {
      PollBatcher.#batchersByUrl.delete(this.sidecar.url);
      this.#resolversByPendingPoll.clear();
      this.#closeController.abort();
    } else if (this.isBatching) {
      void this.poll({ lock, worker, ended: true });
    }
  }

  get isBatching(): boolean {
    return this.#batchingState === "shared";
  }

  /** Wakes the workers of the locks that a sidecar event lists, or all workers if it lists none. */
  #onEvent(data: string): void {
    const namesAny = data.includes('"locks":["');
    for (const [lock, sleeper] of this.#sleepersByLock) if (!namesAny || data.includes(`"${lock}"`)) sleeper.wake();
  }

  /**
   * Adds a poll to the next batch and waits for its response. Resolves to `undefined` if the worker must send its own
   * request instead, or if the signal aborts. Never rejects.
   */
  async poll(poll: BatchedPoll, signal?: AbortSignal): Promise<Response | undefined> {
    const onAbort = (): void => {
      finish();
      this.#resolversByPendingPoll.delete(poll);
    };
    let finish: (response?: Response) => void;
    const response = new Promise<Response | undefined>((resolve) => this.#resolversByPendingPoll.set(poll, (finish = resolve)));
    signal?.addEventListener("abort", onAbort);
    if (!this.#isSendLoopRunning) void this.#sendLoop();
    return await response.finally(() => signal?.removeEventListener("abort", onAbort));
  }

  /**
   * Sends batches until no polls are pending. Only one request is in flight at a time, so a slow sidecar gets fewer and
   * larger requests.
   */
  async #sendLoop(): Promise<void> {
    this.#isSendLoopRunning = true;
    while (this.#resolversByPendingPoll.size > 0) {
      await new Sleeper().sleep(BATCH_DELAY_MS);
      const batch = [...this.#resolversByPendingPoll];
      this.#resolversByPendingPoll.clear();
      if (batch.length === 0) break;
      const batchResponse = await this.sidecar.send(["POST", `${this.#processPath}/polls`, { polls: batch.map(([poll]) => poll) }], undefined, this.#closeController.signal);
      const isComplete = batchResponse.polls?.length === batch.length;
      if (!isComplete && !isRetryable(batchResponse)) this.#batchingState = "refused";
      batch.forEach(([, finish], i) => {
        const entry = isComplete ? batchResponse.polls?.[i] : undefined;
        finish(entry ? { ...entry, status: batchResponse.status, sentAt: batchResponse.sentAt } : isRetryable(batchResponse) ? batchResponse : undefined);
      });
    }
    this.#isSendLoopRunning = false;
  }
}
