import { AsyncLocalStorage } from "node:async_hooks";
import { randomUUID } from "node:crypto";
import { clearTimeout, now, setTimeout } from "./clock.js";
import { HeldError, NestedError, UnavailableError } from "./errors.js";
import { errorOf, lockPath, mayRetry, PING_MS, type Response, RETRY_MS, type Sidecar, TIMEOUT_MS } from "./sidecar.js";
import { Sleeper } from "./sleeper.js";
import { RENEWALS_PER_LEASE, Term } from "./term.js";
import type { KeyOptions } from "./types.js";

const LONGEST_WAIT_MS = 300_000;
const MOST_LATE_RESPONSES = 3;

type KeyWork<T> = (term: Term, response: Response) => T | PromiseLike<T>;
type HeldKeys = { ids: string[]; term: Term }[];

/** The keys of the work from which a call comes. */
const outerWork = new AsyncLocalStorage<HeldKeys>();

function outerKeys(): HeldKeys {
  return outerWork.getStore()?.filter(({ term }) => term.validForMs() > 0) ?? [];
}

/** The reason of the caller's signal may be the `HeldError` of another call. */
function isRefusal(error: unknown, { signal }: KeyOptions): boolean {
  return error instanceof HeldError && error !== signal?.reason;
}

/** One call for a key, or for a list of keys. */
export class KeyCall {
  readonly #sidecar: Sidecar;
  readonly #name: string;
  readonly #path: string;
  readonly #ids: string[];
  readonly #keys: string[] | undefined;
  #requestId = "";
  #body = {};
  #last: Response = { status: 0, sentAt: 0 };

  constructor(sidecar: Sidecar, lock: string, names: string | string[]) {
    const isOne = typeof names === "string";
    this.#sidecar = sidecar;
    this.#name = `${lock}/${String(names)}`;
    this.#path = `${lockPath(lock)}${isOne ? `/keys/${encodeURIComponent(names)}` : ""}/acquire`;
    this.#ids = (isOne ? [names] : names).map((name) => `${lock}/${name} at ${sidecar.url}`);
    this.#keys = isOne ? undefined : names;
  }

  async run<T>(options: KeyOptions, work: KeyWork<T>): Promise<T> {
    return await this.#hold(await (options.ifAvailable ? this.#try(options) : this.#acquire(options)), options, work);
  }

  /** Waits while another caller holds the key. Returns false if that caller has done the work. */
  async runOnce(options: KeyOptions, work: KeyWork<unknown>): Promise<boolean> {
    for (; ; await new Sleeper().sleep(2 * RETRY_MS, options.signal)) {
      const acquired = await this.#acquire(options).catch((error: unknown) => {
        if (!isRefusal(error, options)) throw error;
      });
      if (acquired) {
        await this.#hold(acquired, options, work);
        return true;
      }
      if (this.#last.keptForMs) return false;
    }
  }

  async #hold<T>([term, response]: [Term, Response], { keepForMs }: KeyOptions, work: KeyWork<T>): Promise<T> {
    const path = `/v1/leases/${response.leaseId}`;
    const renew = (): void => void term.renew(["POST", `${path}/renew`]);
    const timer = setTimeout(renew, term.intervalMs(RENEWALS_PER_LEASE, response.pollAfterMs));
    const outer = outerKeys();
    if (response.slot === undefined) outer.push({ ids: this.#ids, term });
    let query = "";
    try {
      const result = await term.guard(() => outerWork.run(outer, work, term, response));
      if (keepForMs) query = `?keepFor=${Math.round(keepForMs)}ms`;
      return result;
    } finally {
      clearTimeout(timer);
      if (!(await term.release(["DELETE", path + query])) && query) {
        console.warn(`holdfast: ${this.#name} is done, but the sidecar did not save that, so it may run again`);
      }
    }
  }

  /** Takes a key that is free, or whose holder has crashed. */
  async #try(options: KeyOptions): Promise<[Term, Response]> {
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
  async #acquire({ waitMs = 0, signal }: KeyOptions, step?: object): Promise<[Term, Response]> {
    const nested = this.#ids.find((id) => outerKeys().some(({ ids }) => ids.includes(id)));
    if (nested) throw new NestedError(`the caller holds ${nested}; pass its lease to the inner work`);
    const begun = now();
    let late = 0;
    let isPending = false;
    while (!signal?.aborted) {
      if (isPending) this.#last = await (step ? this.#send(this.#body, 0, signal) : this.#findLease(signal));
      else this.#last = await this.#request(waitMs, begun, signal, step);
      const response = this.#last;
      const elapsed = now() - begun;
      // A refusal of a repeated step is final, because a new request could take the key on its holder's release.
      const hasWaited = (!isPending || (step && "holder" in response)) && elapsed >= waitMs;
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
        await new Sleeper().sleep(RETRY_MS, signal);
      } else {
        throw errorOf(response);
      }
    }
    if (isPending) void this.#abandon();
    throw signal.reason;
  }

  #request(waitMs: number, begun: number, signal?: AbortSignal, step?: object): Promise<Response> {
    const left = Math.ceil(Math.min(Math.max(begun + waitMs - now(), 0), LONGEST_WAIT_MS));
    const requestId = (this.#requestId = randomUUID());
    const keys = this.#keys;
    this.#body = { requestId, keys, ...(step ?? (waitMs === 0 && !keys ? { waitFor: "vanished" } : { wait: `${left}ms` })) };
    return this.#send(this.#body, left, signal);
  }

  /** Waits as long as the sidecar lives, because lockDelay may add minutes to the wait. */
  #send(body: object, waitMs: number, signal?: AbortSignal): Promise<Response> {
    return this.#sidecar.send(["POST", this.#path, body], waitMs + PING_MS, signal, true);
  }

  /**
   * Returns the lease of a request whose response did not arrive, without waiting again. If the sidecar knows the id, it
   * refuses another wait, and responds to the original request at once.
   */
  async #findLease(signal?: AbortSignal): Promise<Response> {
    const response = await this.#send({ keys: this.#keys, requestId: this.#requestId }, 0, signal);
    return response.status === 409 && !("holder" in response) ? this.#send(this.#body, 0, signal) : response;
  }

  /** Releases the lease of an aborted request. Node may have read its response, and dropped it. */
  async #abandon(): Promise<void> {
    const { leaseId } = await this.#findLease();
    if (leaseId) await this.#sidecar.send(["DELETE", `/v1/leases/${leaseId}`]);
  }
}
