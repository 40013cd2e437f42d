import { randomUUID } from "node:crypto";
import { now } from "./clock.js";
import { HoldfastError, NestedError } from "./errors.js";
import { PollBatcher } from "./process.js";
import { lockPath, type Request, type Response, type Sidecar, REQUEST_TIMEOUT_MS } from "./sidecar.js";
import { Sleeper } from "./sleeper.js";
import type { Term } from "./term.js";

/**
 * The query of a standby's poll. The sidecar responds to a worker at once, whatever the query. But with `until`, a lock
 * of mode Shards rejects the poll, instead of moving shards to a caller that will never work on them. The timeout keeps
 * a sidecar that ignores worker IDs from delaying its response, and so its refusal.
 */
const CAMPAIGN_QUERY = "?until=held&timeout=1ms";

/** The process-wide state for one lock of mode Leader or Shards. */
interface ProcessWideLockState {
  /** The most recent fencing token of each shard. A leader uses the key 0. */
  readonly lastFencingTokenByShard: Map<number, number>;
  readonly loggedWarnings: Set<string>;
  hasWorker?: boolean;
}

/** Represents one call of `lead` or `runShards`. The sidecar assigns each term to one worker in its pod. */
export class Worker {
  /**
   * The state of each lock, by URL. All clients of the process share it, because a second call from inside the work
   * would wait forever for the term that its caller holds.
   */
  static readonly #lockStatesByUrl = new Map<string, ProcessWideLockState>();

  /** Times the delay between polls. Each event from the sidecar wakes it, so that the worker polls immediately. */
  readonly sleeper = new Sleeper();
  /** The poll interval from the last response. */
  pollAfterMs = 0;
  readonly #id = randomUUID();
  readonly #closeController = new AbortController();
  #hasEventStream = false;
  /** The batcher for this worker's polls. It is undefined for `runShards`, whose polls are not batched. */
  #batcher: PollBatcher | undefined;

  private constructor(
    readonly sidecar: Sidecar,
    readonly lock: string,
    private readonly lockState: ProcessWideLockState,
  ) {}

  /**
   * Calls `run` with a new worker and then closes it. Throws `NestedError` if this process already has one for the
   * lock.
   */
  static async run<T>(sidecar: Sidecar, lock: string, run: (worker: Worker) => Promise<T>): Promise<T> {
    const lockState = Worker.#lockStatesByUrl.get(sidecar.url + lockPath(lock)) ?? { lastFencingTokenByShard: new Map<number, number>(), loggedWarnings: new Set<string>() };
    Worker.#lockStatesByUrl.set(sidecar.url + lockPath(lock), lockState);
    if (lockState.hasWorker) throw new NestedError(`this process already runs work for ${lock}; do both in the same call`);
    lockState.hasWorker = true;
    const worker = new Worker(sidecar, lock, lockState);
    try {
      return await run(worker);
    } finally {
      worker.#closeController.abort();
      worker.#batcher?.leave(lock, worker.#id);
      lockState.hasWorker = false;
    }
  }

  joinBatcher(): void {
    this.#batcher = PollBatcher.join(this.sidecar, this.lock, this.sleeper);
  }

  /**
   * Opens this worker's own stream of server-sent events from the sidecar, unless it was opened before. The client
   * keeps it open until all work has settled, because the sidecar takes a closed stream as proof that the work has
   * stopped. When the worker switches to the shared stream of the `PollBatcher`, the sidecar closes the worker's own
   * stream.
   */
  #ensureEventStream(): void {
    if (this.#hasEventStream) return;
    this.#hasEventStream = true;
    void this.sidecar.streamEvents(this.newRequest("/events"), () => !this.#batcher?.isBatching, () => this.sleeper.wake(), this.#closeController.signal);
  }

  /** Sends one poll, in a batch with the polls of the process's other workers if possible. Never rejects. */
  async pollOnce(running: Term[], signal?: AbortSignal, query = ""): Promise<Response> {
    if (this.#batcher?.isBatching) {
      const response = await this.#batcher.poll({ lock: this.lock, worker: this.#id, fencingToken: running[0]?.token }, signal);
      if (response) return response;
      if (signal?.aborted) return { status: 0, sentAt: now() };
    }
    this.#ensureEventStream();
    return await this.sidecar.send(this.newRequest(query, running), REQUEST_TIMEOUT_MS, signal);
  }

  /**
   * Records the term's fencing token, and returns whether work may start under it. Work starts only once per token: the
   * resign request for a used token may still be in flight, and would release the lock while new work runs.
   */
  tryClaimFencingToken(shard: number, term: Term): boolean {
    const isNew = this.lockState.lastFencingTokenByShard.get(shard) !== term.token;
    this.lockState.lastFencingTokenByShard.set(shard, term.token);
    return isNew && term.mayWork();
  }

  /**
   * Builds a GET request for the lock with this worker's ID. It lists the fencing tokens of the terms whose work is
   * still running, so that a hand-over waits for that work.
   */
  newRequest(suffix = "", running: Iterable<Term> = []): Request {
    const tokens = Array.from(running, ({ token }) => token).join();
    const headers = { "Holdfast-Worker": this.#id, ...(tokens && { "Holdfast-Tokens": tokens }) };
    return ["GET", lockPath(this.lock) + suffix, undefined, headers];
  }

  newResignRequest(body?: object): Request {
    return ["POST", `${lockPath(this.lock)}/resign`, body, { "Holdfast-Worker": this.#id }];
  }

  /**
   * Polls until the sidecar responds. If a response grants a term but took longer than the poll interval, much of its
   * validity is used up, and new work would lose the lease almost immediately. In that case it polls once more, unless
   * work is already running.
   */
  async pollWithRetry(mode: "Leader" | "Shards", signal: AbortSignal | undefined, running: Term[] = []): Promise<Response> {
    const response = await this.#pollUntilResponse(mode, signal, running);
    const isStale = now() - response.sentAt > this.pollAfterMs;
    const hasTerm = Boolean(response.fencingToken || response.shards?.length);
    return isStale && hasTerm && running.length === 0 ? await this.#pollUntilResponse(mode, signal, running) : response;
  }

  /**
   * Polls until the sidecar responds, and refuses a sidecar that ignores worker IDs. Only such a sidecar omits
   * `pollAfterMs`. It reports its pod's terms to every process, so all of them would work at once.
   */
  async #pollUntilResponse(mode: "Leader" | "Shards", signal: AbortSignal | undefined, running: Term[]): Promise<Response> {
    const response = await this.sidecar.readLockState(this.lock, mode, signal, () => this.pollOnce(running, signal, mode === "Leader" ? CAMPAIGN_QUERY : ""));
    if (response.pollAfterMs === undefined) {
      throw new HoldfastError(`${this.lock}: the sidecar is too old to tell processes apart; upgrade Holdfast, and restart the pod`);
    }
    this.recordPollInterval(response);
    return response;
  }

  recordPollInterval({ pollAfterMs = 0 }: Response): void {
    this.pollAfterMs = pollAfterMs;
  }

  warnOnce(warning: string): void {
    if (!this.lockState.loggedWarnings.has(warning)) console.warn(`holdfast: ${this.lock}: ${warning}`);
    this.lockState.loggedWarnings.add(warning);
  }
}
