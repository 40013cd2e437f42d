import { randomUUID } from "node:crypto";
import { now } from "./clock.js";
import { NestedError } from "./errors.js";
import { PollBatcher } from "./process.js";
import { lockPath, type Request, type Response, type Sidecar, REQUEST_TIMEOUT_MS } from "./sidecar.js";
import { Sleeper } from "./sleeper.js";
import type { Term } from "./term.js";

/** This process's part in a lock of mode Leader or Shards. */
interface LocalLockState {
  /** The last one of each shard. */
  readonly lastTokens: Map<number, number>;
  readonly loggedWarnings: Set<string>;
  hasWorker?: boolean;
}

/** One call of `lead` or `runShards`. The sidecar gives each term to one worker of its pod. */
export class Worker {
  /** An older sidecar cannot tell two workers of a pod apart, so all clients share their candidates. */
  static readonly #localLockStates = new Map<string, LocalLockState>();

  /** Is woken after each event. */
  readonly sleeper = new Sleeper();
  /** From the last response. It is 0 if the sidecar ignores ids. */
  pollAfterMs = 0;
  readonly #id = randomUUID();
  readonly #closeController = new AbortController();
  #hasEventStream = false;
  /** Only a worker of `lead` has one. */
  #batcher: PollBatcher | undefined;

  private constructor(
    readonly sidecar: Sidecar,
    readonly lock: string,
    private readonly lockState: LocalLockState,
  ) {}

  static async run<T>(sidecar: Sidecar, lock: string, run: (worker: Worker) => Promise<T>): Promise<T> {
    const lockState = Worker.#localLockStates.get(sidecar.url + lockPath(lock)) ?? { lastTokens: new Map<number, number>(), loggedWarnings: new Set<string>() };
    Worker.#localLockStates.set(sidecar.url + lockPath(lock), lockState);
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
   * Keeps the dedicated connection open until all work has ended, because the sidecar takes its end as proof of that.
   * If the process's connection replaces it, the sidecar ends it.
   */
  #ensureEventStream(): void {
    if (this.#hasEventStream) return;
    this.#hasEventStream = true;
    void this.sidecar.streamEvents(this.newRequest("/events"), () => !this.#batcher?.isBatching, () => this.sleeper.wake(), this.#closeController.signal);
  }

  /** Polls once, together with the other workers of the process if it can. Never rejects. */
  async pollOnce(running: Term[], signal?: AbortSignal, query = "", waitMs = 0): Promise<Response> {
    if (this.#batcher?.isBatching) {
      const response = await this.#batcher.poll({ lock: this.lock, worker: this.#id, fencingToken: running[0]?.token }, signal);
      if (response) return response;
      if (signal?.aborted) return { status: 0, sentAt: now() };
    }
    this.#ensureEventStream();
    return await this.sidecar.send(this.newRequest(query, running), waitMs + REQUEST_TIMEOUT_MS, signal);
  }

  /** Allows each token once. Its resignation may still be on its way, and would release the lock under new work. */
  admitTerm(shard: number, term: Term): boolean {
    const isNew = this.lockState.lastTokens.get(shard) !== term.token;
    this.lockState.lastTokens.set(shard, term.token);
    return isNew && term.mayWork();
  }

  /** Names the terms under which work still runs, so that a hand-over waits for that work. */
  newRequest(suffix = "", running: Iterable<Term> = []): Request {
    const tokens = Array.from(running, ({ token }) => token).join();
    const headers = { "Holdfast-Worker": this.#id, ...(tokens && { "Holdfast-Tokens": tokens }) };
    return ["GET", lockPath(this.lock) + suffix, undefined, headers];
  }

  resignRequest(body?: object): Request {
    return ["POST", `${lockPath(this.lock)}/resign`, body, { "Holdfast-Worker": this.#id }];
  }

  /**
   * Retries until the sidecar responds. A term that arrives after the next poll is due has used up much of its
   * validity, so new work would lose it at once. Unless work runs, one more poll replaces that response.
   */
  async pollWithRetry(mode: "Leader" | "Shards", signal: AbortSignal | undefined, running: Term[] = []): Promise<Response> {
    // Only an older sidecar waits with its response.
    const [suffix, waitMs] = mode === "Leader" ? ["?until=held&timeout=30s", 30_000] : ["", 0];
    const send = (): Promise<Response> => this.sidecar.readLockState(this.lock, mode, signal, () => this.pollOnce(running, signal, suffix, waitMs));
    const first = await send();
    const isStale = now() - first.sentAt > (first.pollAfterMs ?? Infinity);
    const hasTerm = Boolean(first.fencingToken || first.shards?.length);
    const response = isStale && hasTerm && running.length === 0 ? await send() : first;
    this.recordPollInterval(response);
    return response;
  }

  recordPollInterval({ pollAfterMs = 0 }: Response): void {
    this.pollAfterMs = pollAfterMs;
    if (pollAfterMs === 0) {
      this.warnOnce("the sidecar is too old to tell processes apart, so run this work in only one process of the pod, or upgrade the sidecar");
    }
  }

  warnOnce(warning: string): void {
    if (!this.lockState.loggedWarnings.has(warning)) console.warn(`holdfast: ${this.lock}: ${warning}`);
    this.lockState.loggedWarnings.add(warning);
  }
}
