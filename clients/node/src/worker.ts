import { randomUUID } from "node:crypto";
import { now } from "./clock.js";
import { NestedError } from "./errors.js";
import { Process } from "./process.js";
import { lockPath, type Request, type Response, type Sidecar, TIMEOUT_MS } from "./sidecar.js";
import { Sleeper } from "./sleeper.js";
import type { Term } from "./term.js";

/** This process's part in a lock of mode Leader or Shards. */
interface Candidate {
  /** The last one of each shard. */
  readonly tokens: Map<number, number>;
  readonly warnings: Set<string>;
  isRunning?: boolean;
}

/** One call of `lead` or `runShards`. The sidecar gives each term to one worker of its pod. */
export class Worker {
  /** An older sidecar cannot tell two workers of a pod apart, so all clients share their candidates. */
  static readonly #candidates = new Map<string, Candidate>();

  /** Is woken after each event. */
  readonly sleeper = new Sleeper();
  /** From the last response. It is 0 if the sidecar ignores ids. */
  pollAfterMs = 0;
  readonly #id = randomUUID();
  readonly #end = new AbortController();
  #isConnected = false;
  /** Only a worker of `lead` has one. */
  #process: Process | undefined;

  private constructor(
    readonly sidecar: Sidecar,
    readonly lock: string,
    private readonly candidate: Candidate,
  ) {}

  static async run<T>(sidecar: Sidecar, lock: string, run: (worker: Worker) => Promise<T>): Promise<T> {
    const candidate = Worker.#candidates.get(sidecar.url + lockPath(lock)) ?? { tokens: new Map<number, number>(), warnings: new Set<string>() };
    Worker.#candidates.set(sidecar.url + lockPath(lock), candidate);
    if (candidate.isRunning) throw new NestedError(`this process already runs work for ${lock}; do both in the same call`);
    candidate.isRunning = true;
    const worker = new Worker(sidecar, lock, candidate);
    try {
      return await run(worker);
    } finally {
      worker.#end.abort();
      worker.#process?.leave(lock, worker.#id);
      candidate.isRunning = false;
    }
  }

  joinProcess(): void {
    this.#process = Process.join(this.sidecar, this.lock, this.sleeper);
  }

  /**
   * Keeps the dedicated connection open until all work has ended, because the sidecar takes its end as proof of that.
   * If the process's connection replaces it, the sidecar ends it.
   */
  #connect(): void {
    if (this.#isConnected) return;
    this.#isConnected = true;
    void this.sidecar.watch(this.get("/events"), () => !this.#process?.isShared, () => this.sleeper.wake(), this.#end.signal);
  }

  /** Polls once, together with the other workers of the process if it can. Never rejects. */
  async send(running: Term[], signal?: AbortSignal, query = "", waitMs = 0): Promise<Response> {
    if (this.#process?.isShared) {
      const response = await this.#process.poll({ lock: this.lock, worker: this.#id, fencingToken: running[0]?.token }, signal);
      if (response) return response;
      if (signal?.aborted) return { status: 0, sentAt: now() };
    }
    this.#connect();
    return await this.sidecar.send(this.get(query, running), waitMs + TIMEOUT_MS, signal);
  }

  /** Allows each token once. Its resignation may still be on its way, and would release the lock under new work. */
  mayStart(shard: number, term: Term): boolean {
    const isNew = this.candidate.tokens.get(shard) !== term.token;
    this.candidate.tokens.set(shard, term.token);
    return isNew && term.mayWork();
  }

  /** Names the terms under which work still runs, so that a hand-over waits for that work. */
  get(suffix = "", running: Iterable<Term> = []): Request {
    const tokens = Array.from(running, ({ token }) => token).join();
    const headers = { "Holdfast-Worker": this.#id, ...(tokens && { "Holdfast-Tokens": tokens }) };
    return ["GET", lockPath(this.lock) + suffix, undefined, headers];
  }

  resignation(body?: object): Request {
    return ["POST", `${lockPath(this.lock)}/resign`, body, { "Holdfast-Worker": this.#id }];
  }

  /**
   * Retries until the sidecar responds. A term that arrives after the next poll is due has used up much of its
   * validity, so new work would lose it at once. Unless work runs, one more poll replaces that response.
   */
  async poll(mode: "Leader" | "Shards", signal: AbortSignal | undefined, running: Term[] = []): Promise<Response> {
    // Only an older sidecar waits with its response.
    const [suffix, waitMs] = mode === "Leader" ? ["?until=held&timeout=30s", 30_000] : ["", 0];
    const send = (): Promise<Response> => this.sidecar.state(this.lock, mode, signal, () => this.send(running, signal, suffix, waitMs));
    const first = await send();
    const isLate = now() - first.sentAt > (first.pollAfterMs ?? Infinity);
    const hasTerm = Boolean(first.fencingToken || first.shards?.length);
    const response = isLate && hasTerm && running.length === 0 ? await send() : first;
    this.onPoll(response);
    return response;
  }

  onPoll({ pollAfterMs = 0 }: Response): void {
    this.pollAfterMs = pollAfterMs;
    if (pollAfterMs === 0) {
      this.warnOnce("the sidecar is too old to tell processes apart, so run this work in only one process of the pod, or upgrade the sidecar");
    }
  }

  warnOnce(warning: string): void {
    if (!this.candidate.warnings.has(warning)) console.warn(`holdfast: ${this.lock}: ${warning}`);
    this.candidate.warnings.add(warning);
  }
}
