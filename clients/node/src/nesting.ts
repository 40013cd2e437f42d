// Finds out whether a call for keys comes from work that holds a key. Only exact evidence counts: the call passes the
// signal of that work's lease, or V8's async stack trace shows that the work awaits the call. An AsyncLocalStorage is no
// such evidence, because a pooled connection passes the context in which it was opened to the callbacks of other requests.
import { setImmediate } from "./clock.js";
import { ownerOfSignal } from "./signals.js";
import type { Term } from "./term.js";

/** The name of the function that awaits the work, as stack traces show it. */
const FRAME_NAME = "holdfastWork";
const MARKED_FRAME_NAME = "holdfastWork of the same key";
const MAX_FRAMES = 200;

/** What the caller of a call is known to hold: one of the call's keys, another key, or nothing. */
export type Nesting = "sameKey" | "otherKey" | "unknown";

interface RunningWork {
  readonly term: Term;
  /** Each work has its own function, so that it can be told from the others in a stack trace. */
  readonly frame: () => unknown;
}

/** The keys of one sidecar under which this process runs work. */
export class HeldKeys {
  /** A key has several entries if its lock has several holders. */
  readonly #workByKeyId = new Map<string, RunningWork[]>();

  get isEmpty(): boolean {
    return this.#workByKeyId.size === 0;
  }

  hasAny(keyIds: string[]): boolean {
    return keyIds.some((id) => this.#workByKeyId.has(id));
  }

  /** Runs the work. Its keys count as held until it has settled. */
  run<T>(keyIds: string[], term: Term, work: () => T | PromiseLike<T>): Promise<T> {
    const workByKeyId = this.#workByKeyId;
    // A minifier would rename a function, but not a method.
    const { holdfastWork } = {
      async holdfastWork(this: void): Promise<T> {
        const running = { term, frame: holdfastWork };
        for (const id of keyIds) workByKeyId.set(id, [...(workByKeyId.get(id) ?? []), running]);
        try {
          return await work();
        } finally {
          for (const id of keyIds) {
            const others = workByKeyId.get(id)?.filter((each) => each !== running);
            if (others?.length) workByKeyId.set(id, others);
            else workByKeyId.delete(id);
          }
        }
      },
    };
    return holdfastWork();
  }

  nestingBySignal(keyIds: string[], signal: AbortSignal | undefined): Nesting {
    const owner = signal && ownerOfSignal(signal);
    if (!owner?.holdsKeys) return "unknown";
    return this.#workOf(keyIds).some(({ term }) => term === owner) ? "sameKey" : "otherKey";
  }

  /**
   * Follows the promises that await the result. It takes a turn of the event loop and a stack trace, so call it only
   * if the result matters. The trace ends at a promise that has several consumers, or that a callback resolves.
   */
  async nestingByAwaitingWork(keyIds: string[]): Promise<Nesting> {
    await new Promise((resolve) => setImmediate(resolve)); // By then, all callers await their promises.
    const frames = asyncStackTrace().filter((frame) => frame.getFunctionName() === FRAME_NAME);
    if (frames.length === 0) return "unknown";
    // A frame reveals only its function's name. A lasting unique name would defeat the grouping of errors by their stacks.
    const candidates = this.#workOf(keyIds);
    for (const { frame } of candidates) Object.defineProperty(frame, "name", { value: MARKED_FRAME_NAME });
    const isSameKey = frames.some((frame) => frame.getFunctionName() === MARKED_FRAME_NAME);
    for (const { frame } of candidates) Object.defineProperty(frame, "name", { value: FRAME_NAME });
    return isSameKey ? "sameKey" : "otherKey";
  }

  #workOf(keyIds: string[]): RunningWork[] {
    return keyIds.flatMap((id) => this.#workByKeyId.get(id) ?? []);
  }
}

/** Returns the frames of the current stack, followed by those that await it. With frozen intrinsics, it returns none. */
function asyncStackTrace(): NodeJS.CallSite[] {
  const [prepare, limit]: unknown[] = [Reflect.get(Error, "prepareStackTrace"), Error.stackTraceLimit];
  Reflect.set(Error, "prepareStackTrace", (_: Error, frames: NodeJS.CallSite[]) => frames);
  Reflect.set(Error, "stackTraceLimit", MAX_FRAMES);
  const frames: unknown = new Error().stack;
  Reflect.set(Error, "prepareStackTrace", prepare);
  Reflect.set(Error, "stackTraceLimit", limit);
  return Array.isArray(frames) ? (frames as NodeJS.CallSite[]) : [];
}
