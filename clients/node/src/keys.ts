import { AsyncLocalStorage } from "node:async_hooks";
import { randomUUID } from "node:crypto";
import { clearTimeout, now, setTimeout } from "./clock.js";
import { HeldError, HoldfastError, NestedError, UnavailableError } from "./errors.js";
import { type Line, type Outcome, overloaded, Queue } from "./queue.js";
import { errorOf, lockPath, mayRetry, PING_MS, type Response, RETRY_MS, type Sidecar, TIMEOUT_MS } from "./sidecar.js";
import { Sleeper } from "./sleeper.js";
import { RENEWALS_PER_LEASE, Term } from "./term.js";
import type { KeyOptions } from "./types.js";

const LONGEST_WAIT_MS = 300_000;
const MOST_LATE_RESPONSES = 3;
const MOST_KEYS = 16;
const CALLS_PER_KEY = 4;
const GROUPS_PER_KEY = 32;
const MOST_IN_FLIGHT = 64;
const CANCEL = { "Holdfast-Cancel": "true" };
/** With it, the sidecar ends the waiting requests of a frozen process. */
const PID = { "Holdfast-Pid": String(process.pid) };

type KeyWork<T> = (term: Term, response: Response) => T | PromiseLike<T>;
type HeldKeys = { ids: string[]; term: Term }[];
type Acquired = [Term, Response];

/** The keys of the work from which a call comes. */
const outerWork = new AsyncLocalStorage<HeldKeys>();

function outerKeys(): HeldKeys {
  return outerWork.getStore()?.filter(({ term }) => term.validForMs() > 0) ?? [];
}

/** The reason of the caller's signal may be the `HeldError` of another call. */
function isRefusal(error: unknown, { signal }: KeyOptions): boolean {
  return error instanceof HeldError && error !== signal?.reason;
}

/** Whether the sidecar knows the request's id with another wait, or its lease has ended. */
function isKnownRequest(response: Response): boolean {
  return response.status === 409 && !("holder" in response);
}

/** One call for a key, or for a list of keys. */
export class KeyCall {
  readonly #sidecar: Sidecar;
  readonly #lock: string;
  readonly #name: string;
  readonly #path: string;
  readonly #ids: string[];
  readonly #keys: string[] | undefined;
  readonly #queue: Queue;
  /** How many of the pod's keys the call needs. The sidecar refuses a call with too many. */
  readonly #size: number;
  #begun = 0;
  /** Whether its caller holds another key. */
  #isNested = false;
  /** Whether its request must not wait, and a refusal is final. */
  #skipsWait = false;
  #requestId = "";
  #body = {};
  #last: Response = { status: 0, sentAt: 0 };

  constructor(sidecar: Sidecar, lock: string, names: string | string[]) {
    const isOne = typeof names === "string";
    this.#sidecar = sidecar;
    this.#lock = lock;
    this.#name = `${lock}/${String(names)}`;
    this.#path = `${lockPath(lock)}${isOne ? `/keys/${encodeURIComponent(names)}` : ""}/acquire`;
    this.#ids = (isOne ? [names] : names).map((name) => `${lock}/${name} at ${sidecar.url}`);
    this.#keys = isOne ? undefined : names;
    this.#queue = Queue.of(sidecar.url);
    this.#size = Math.min(this.#ids.length, MOST_KEYS);
  }

  async run<T>(options: KeyOptions, work: KeyWork<T>): Promise<T> {
    return await this.#hold(await this.#enqueue(options), options, work);
  }

  /** Waits while another caller holds the key. Returns false if that caller has done the work. */
  async runOnce(options: KeyOptions, work: KeyWork<unknown>): Promise<boolean> {
    for (; ; await new Sleeper().sleep(2 * RETRY_MS, options.signal)) {
      const acquired = await this.#enqueue(options).catch((error: unknown) => {
        if (!isRefusal(error, options)) throw error;
      });
      if (acquired) {
        // A response names a slot only if the lock has several holders.
        await this.#hold(acquired, options, acquired[1].slot === undefined ? work : () => this.#refuseSeveralHolders());
        return true;
      }
      if (this.#last.keptForMs) return false;
    }
  }

  #refuseSeveralHolders(): never {
    throw new HoldfastError(
      `once needs a lock with holders: 1, but ${this.#lock} allows several holders, so the work could run in several pods; ` +
        "give the work a separate lock",
    );
  }

  async #hold<T>([term, response]: Acquired, { keepForMs }: KeyOptions, work: KeyWork<T>): Promise<T> {
    const path = `/v1/leases/${response.leaseId}`;
    const renew = (): void => void term.renew(["POST", `${path}/renew`]);
    const timer = setTimeout(renew, term.intervalMs(RENEWALS_PER_LEASE, response.pollAfterMs));
    const outer = [...outerKeys(), { ids: response.slot === undefined ? this.#ids : [], term }];
    let query = "";
    try {
      const result = await term.guard(() => outerWork.run(outer, work, term, response));
      if (keepForMs) query = `?keepFor=${Math.round(keepForMs)}ms`;
      return result;
    } finally {
      clearTimeout(timer);
      const isConfirmed = await term.release(["DELETE", path + query]);
      this.#queue.free(this.#size);
      if (!isConfirmed && query) {
        console.warn(`holdfast: ${this.#name} is done, but the sidecar did not save that, so it may run again`);
      }
    }
  }

  /** Sends the call when it is due. `#hold` frees its room in the queue. */
  async #enqueue(options: KeyOptions): Promise<Acquired> {
    const outer = outerKeys();
    const nested = this.#ids.find((id) => outer.some(({ ids }) => ids.includes(id)));
    if (nested) {
      throw new NestedError(
        `the caller holds ${nested}; pass its lease to the inner work, or, if the work does not await this call, as with an ` +
          "event listener, give it a waitMs and wrap its function outside the work with AsyncResource.bind of node:async_hooks",
      );
    }
    this.#begun = now();
    this.#isNested = outer.length > 0;
    this.#skipsWait = false;
    if (options.ifAvailable) return await this.#call(options);
    // All calls for the key keep this line, so that its refusal outlasts the call that got it.
    const expired = this.#join("expired", JSON.stringify(this.#ids), CALLS_PER_KEY);
    try {
      return (await this.#wait(options)) ?? (await this.#afterWait(expired, options));
    } finally {
      this.#queue.leave(expired);
    }
  }

  /** Calls of different kinds never wait behind each other. */
  #join(kind: string, id: string, size: number, most = size): Line {
    return this.#queue.join(`${kind} ${String(this.#isNested)} ${id}`, size, most, kind === "group");
  }

  /** Returns nothing if the call's wait ends before it is sent. */
  async #wait(options: KeyOptions): Promise<Acquired | undefined> {
    const { waitMs = 0, signal } = options;
    const watches = waitMs === 0 && !this.#keys;
    // In sorted order, groups never wait in a cycle.
    const lines = [...this.#ids].sort().map((id) => (this.#keys ? this.#join("group", id, 1, GROUPS_PER_KEY) : this.#join(watches ? "watch" : "wait", id, 1, CALLS_PER_KEY)));
    const entered: Line[] = [];
    try {
      for (const line of lines) {
        if (!(await line.enter(watches ? Infinity : this.#begun + waitMs, signal))) return void signal?.throwIfAborted();
        entered.push(line);
      }
      const [line] = lines;
      if (!watches || !line) return await this.#call(options);
      // This call has no deadline of its own. The calls ahead of it have watched the holder for it.
      if (line.refusal && line.refusal.at >= this.#begun) return undefined;
      if (line.failure && line.failure.at >= this.#timeoutAt(options)) this.#share(line.failure);
      return await this.#call(options, line);
    } finally {
      entered.forEach((line) => line.exit());
      lines.forEach((line) => this.#queue.leave(line));
    }
  }

  /** Only the sidecar knows whether the key is held. Calls whose waits end together share one response. */
  async #afterWait(expired: Line, options: KeyOptions): Promise<Acquired> {
    const endedAt = now();
    if (!(await expired.enter(Math.max(this.#timeoutAt(options), endedAt + 1000), options.signal))) throw overloaded(options.signal);
    try {
      const { refusal } = expired;
      if (refusal && refusal.response.sentAt >= Math.max(this.#begun, endedAt - RETRY_MS)) this.#share(refusal);
      this.#skipsWait = true;
      return await this.#call(options, expired);
    } finally {
      expired.exit();
    }
  }

  #share({ error, response }: Outcome): never {
    this.#last = response;
    throw error instanceof HeldError ? new HeldError(error.message) : new UnavailableError((error as Error).message);
  }

  #timeoutAt({ waitMs = 0 }: KeyOptions): number {
    return this.#begun + Math.max(waitMs, TIMEOUT_MS);
  }

  /** @param line learns why the call has not got its keys */
  async #call(options: KeyOptions, line?: Line): Promise<Acquired> {
    let hasRoom = false;
    try {
      await this.#queue.reserve(this.#size, this.#isNested || !!options.ifAvailable, this.#timeoutAt(options), options.signal);
      hasRoom = true;
      return await (options.ifAvailable ? this.#try(options) : this.#ask(options));
    } catch (error) {
      if (hasRoom) this.#queue.free(this.#size);
      if (line && !options.signal?.aborted) {
        const outcome = { error, response: this.#last, at: now() };
        if (error instanceof HeldError) line.refusal = outcome;
        if (error instanceof UnavailableError) line.failure = outcome;
      }
      throw error;
    }
  }

  /**
   * Keeps renewals and releases from waiting behind many requests. A request that waits costs the sidecar nothing, but
   * only one that does not wait shows which kind a call needs. So among many calls, each first sends one of those.
   */
  async #ask(options: KeyOptions): Promise<Acquired> {
    try {
      const isCrowded = ++this.#queue.asking > MOST_IN_FLIGHT && !this.#isNested;
      return (isCrowded ? await this.#askWithoutWait(options) : undefined) ?? (await this.#acquire(options));
    } finally {
      this.#queue.asking--;
    }
  }

  /** Returns nothing if the call must go on with its wait. */
  async #askWithoutWait(options: KeyOptions): Promise<Acquired | undefined> {
    const isLast = this.#skipsWait;
    const line = this.#join("first", "", MOST_IN_FLIGHT);
    const hasEntered = await line.enter(Math.max(this.#timeoutAt(options), now() + 1000), options.signal);
    try {
      if (!hasEntered) throw overloaded(options.signal);
      this.#skipsWait = true;
      return await this.#acquire(options);
    } catch (error) {
      if (isLast || !isRefusal(error, options)) throw error;
      return undefined;
    } finally {
      this.#skipsWait = isLast;
      if (hasEntered) line.exit();
      this.#queue.leave(line);
    }
  }

  /** Takes a key that is free, or whose holder has crashed. */
  async #try(options: KeyOptions): Promise<Acquired> {
    try {
      return await this.#acquire(options, { waitFor: "overdue" });
    } catch (error) {
      if (this.#last.status !== 400) throw error;
    }
    // The sidecar is too old for "overdue". It may be upgraded at any time, so the next call asks again.
    for (const begun = now(); ; await new Sleeper().sleep(Math.random() * RETRY_MS, options.signal)) {
      try {
        return await this.#acquire(options, { wait: "0ms" });
      } catch (error) {
        if (!isRefusal(error, options) || this.#last.keptForMs) throw error;
        if (this.#last.holder) break;
        // After split votes nobody may hold the key, and simultaneous callers must not all give up.
        if (now() - begun >= TIMEOUT_MS) throw error;
      }
    }
    const { sentAt, retryAfterMs = 0, detail } = this.#last;
    const [term, response] = await this.#acquire(options, { waitFor: "vanished" });
    if (now() >= sentAt + retryAfterMs) return [term, response];
    // The holder's lease cannot have expired yet, so it has released the key.
    await term.release(["DELETE", `/v1/leases/${response.leaseId}`]);
    throw new HeldError(detail);
  }

  /** @param step of `#try`, which replaces the wait */
  async #acquire({ waitMs = 0, signal }: KeyOptions, step?: object): Promise<Acquired> {
    let late = 0;
    let isPending = false;
    while (!signal?.aborted) {
      if (isPending) this.#last = await (step ? this.#send(this.#body, 0, signal) : this.#findLease(signal));
      else this.#last = await this.#request(waitMs, signal, step);
      const response = this.#last;
      const elapsed = now() - this.#begun;
      // A refusal of a repeated step is final, because a new request could take the key on its holder's release.
      const hasWaited = (!isPending || (step && "holder" in response)) && (this.#skipsWait || elapsed >= waitMs);
      isPending = response.status === 0;
      if (response.leaseId) {
        const term = new Term(this.#sidecar, this.#name, response, response.sentAt, signal);
        if (term.mayWork()) return [term, response];
        await term.release(["DELETE", `/v1/leases/${response.leaseId}`]);
        if (++late === MOST_LATE_RESPONSES) {
          throw new UnavailableError("each lease was over when its response came; raise leaseDuration");
        }
      } else if (response.status === 409) {
        if (hasWaited) throw new HeldError(response.detail);
      } else if (mayRetry(response) && (signal?.aborted || elapsed < Math.max(waitMs, TIMEOUT_MS))) {
        await new Sleeper().sleep(this.#queue.retryDelayMs(), signal);
      } else {
        throw errorOf(response);
      }
    }
    if (isPending) void this.#queue.cancel(this.#size, () => this.#abandon());
    throw signal.reason;
  }

  #request(waitMs: number, signal?: AbortSignal, step?: object): Promise<Response> {
    const left = this.#skipsWait ? 0 : Math.ceil(Math.min(Math.max(this.#begun + waitMs - now(), 0), LONGEST_WAIT_MS));
    const requestId = (this.#requestId = randomUUID());
    const keys = this.#keys;
    const watches = waitMs === 0 && !keys && !this.#skipsWait;
    this.#body = { requestId, keys, ...(step ?? (watches ? { waitFor: "vanished" } : { wait: `${left}ms` })) };
    return this.#send(this.#body, left, signal);
  }

  /** Waits as long as the sidecar lives, because lockDelay may add minutes to the wait. */
  #send(body: object, waitMs: number, signal?: AbortSignal): Promise<Response> {
    return this.#sidecar.send(["POST", this.#path, body, PID], waitMs + PING_MS, signal, true);
  }

  /**
   * Returns the lease of a request whose response did not arrive, without waiting again. If the sidecar knows the id, it
   * refuses another wait, and responds to the original request at once.
   */
  async #findLease(signal?: AbortSignal): Promise<Response> {
    const response = await this.#send({ keys: this.#keys, requestId: this.#requestId }, 0, signal);
    return isKnownRequest(response) ? this.#send(this.#body, 0, signal) : response;
  }

  /** Ends an aborted request, and releases its lease. Node may have read its response, and dropped it. */
  async #abandon(): Promise<void> {
    let response = await this.#sidecar.send(["POST", this.#path, { keys: this.#keys, requestId: this.#requestId }, CANCEL]);
    // An older sidecar ignores the header. It responds to the original request at once if that has a lease.
    if (isKnownRequest(response)) response = await this.#sidecar.send(["POST", this.#path, this.#body], 1000);
    if (response.leaseId) await this.#sidecar.send(["DELETE", `/v1/leases/${response.leaseId}`]);
  }
}
