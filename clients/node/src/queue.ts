// clients/conformance/README.md explains these queues and limits, which all clients share.
import { now } from "./clock.js";
import { UnavailableError } from "./errors.js";
import { type Response, RETRY_MS } from "./sidecar.js";
import { Sleeper } from "./sleeper.js";

/** The sidecar holds or awaits no more. */
const POD_KEYS = 1000;
/** For tries, and for the further keys of holders. */
const RESERVED_KEYS = 100;
/** Of all lines together, beyond those with which they begin. */
const EXTRA_PLACES = 256;
/** Of those, only for groups, which may otherwise wait for a key that they do not need. */
const GROUP_PLACES = 64;
const MOST_CANCELLING = 4;
const LONGEST_SLEEP_MS = 3_600_000;

/** How a call has ended without its keys. */
export interface Outcome {
  readonly error: unknown;
  readonly response: Response;
  readonly at: number;
}

/** Returns whether another call has removed the sleeper from its queue in time. */
async function awaitRemoval(queue: Set<Sleeper> | Map<Sleeper, number>, sleeper: Sleeper, until: number, signal?: AbortSignal): Promise<boolean> {
  while (queue.has(sleeper) && now() < until && !signal?.aborted) await sleeper.sleep(Math.min(until - now(), LONGEST_SLEEP_MS), signal);
  return !queue.delete(sleeper);
}

/** The calls of one kind for one key, of which a few are at the sidecar. */
export class Line {
  calls = 0;
  extraPlaces = 0;
  refusal: Outcome | undefined;
  failure: Outcome | undefined;
  readonly #waiting = new Set<Sleeper>();

  constructor(
    readonly id: string,
    private room: number,
  ) {}

  /** After true, call `exit`. */
  async enter(until: number, signal?: AbortSignal): Promise<boolean> {
    if (this.room > 0) {
      this.room--;
      return true;
    }
    const sleeper = new Sleeper();
    return await awaitRemoval(this.#waiting.add(sleeper), sleeper, until, signal);
  }

  exit(): void {
    const [next] = this.#waiting;
    if (next && this.#waiting.delete(next)) next.wake();
    else this.room++;
  }
}

/** Makes calls for keys wait here instead of in the sidecar, where each would need a connection and one of the pod's keys. */
export class Queue {
  /** All clients of a sidecar share one. */
  static readonly #byUrl = new Map<string, Queue>();

  /** How many calls have room, and no outcome yet. */
  asking = 0;

  readonly #lines = new Map<string, Line>();
  readonly #urgent = new Map<Sleeper, number>();
  readonly #ordinary = new Map<Sleeper, number>();
  /** Keys that are held or requested. */
  #used = 0;
  /** Those, and the keys that wait for room. */
  #wanted = 0;
  #cancelling = 0;
  #extraPlaces = 0;

  static of(url: string): Queue {
    let queue = Queue.#byUrl.get(url);
    if (!queue) Queue.#byUrl.set(url, (queue = new Queue()));
    return queue;
  }

  /** The line begins with `size` places, and grows to `most` while extra places are left. Call `leave` afterwards. */
  join(id: string, size: number, most: number, isGroup: boolean): Line {
    let line = this.#lines.get(id);
    if (!line) this.#lines.set(id, (line = new Line(id, size)));
    if (size + line.extraPlaces < Math.min(++line.calls, most) && this.#extraPlaces < EXTRA_PLACES - (isGroup ? 0 : GROUP_PLACES)) {
      this.#extraPlaces++;
      line.extraPlaces++;
      line.exit();
    }
    return line;
  }

  leave(line: Line): void {
    if (--line.calls > 0) return;
    this.#lines.delete(line.id);
    this.#extraPlaces -= line.extraPlaces;
  }

  /** Waits for room among the pod's keys. Call `free` afterwards, unless this rejects. */
  async reserve(keys: number, isUrgent: boolean, until: number, signal?: AbortSignal): Promise<void> {
    this.#wanted += keys;
    if (!isUrgent && this.#used + keys > POD_KEYS - RESERVED_KEYS && this.#wanted <= POD_KEYS) {
      // Any call may use the reserve, unless more calls follow than the pod has room for.
      await new Sleeper().sleep(RETRY_MS, signal);
      isUrgent = this.#wanted <= POD_KEYS;
    }
    const sleeper = new Sleeper();
    const waiting = (isUrgent ? this.#urgent : this.#ordinary).set(sleeper, keys);
    this.#admit();
    if (await awaitRemoval(waiting, sleeper, until, signal)) return;
    this.#wanted -= keys;
    this.#admit();
    throw overloaded(signal);
  }

  /** Ending a request costs the sidecar more than a call, so further calls wait for that. */
  async cancel(keys: number, abandon: () => Promise<void>): Promise<void> {
    this.#cancelling++;
    this.#used += keys;
    this.#wanted += keys;
    await abandon();
    this.#cancelling--;
    this.free(keys);
  }

  free(keys: number): void {
    this.#used -= keys;
    this.#wanted -= keys;
    this.#admit();
  }

  /** Grows with the number of calls, so that together they retry about a thousand times a second at most. */
  retryDelayMs(): number {
    return Math.max(RETRY_MS, this.#used) * (0.5 + Math.random());
  }

  #admit(): void {
    if (this.#admitAll(this.#urgent, POD_KEYS) && this.#cancelling < MOST_CANCELLING) this.#admitAll(this.#ordinary, POD_KEYS - RESERVED_KEYS);
  }

  #admitAll(waiting: Map<Sleeper, number>, most: number): boolean {
    for (const [sleeper, keys] of waiting) {
      if (this.#used + keys > most) return false;
      this.#used += keys;
      waiting.delete(sleeper);
      sleeper.wake();
    }
    return true;
  }
}

export function overloaded(signal?: AbortSignal): unknown {
  if (signal?.aborted) return signal.reason;
  return new UnavailableError(`the call has timed out behind other calls of this process; a pod holds or awaits at most ${POD_KEYS} keys at once`);
}
