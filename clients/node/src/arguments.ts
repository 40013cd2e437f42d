// Checks what TypeScript would check, because many callers have no types.
import { HoldfastError } from "./errors.js";
import { sharedDerivedSignal } from "./signals.js";
import type { KeyOptions } from "./types.js";

const MAX_KEEP_FOR_MS = 24 * 3_600_000;

/** As in `navigator.locks`, the options may be left out. */
export type Arguments<O, W> = [work: W] | [options: O, work: W];

type OptionName = keyof KeyOptions;

const loggedWarnings = new Set<string>();

/** Returns the options and the work of a call. */
export function parseArguments<W>(call: string, known: OptionName[], rest: Arguments<KeyOptions, W>): [KeyOptions, W] {
  const [options, work] = rest.length === 1 ? [{}, rest[0]] : rest;
  if (typeof work !== "function") throw new HoldfastError(`the last argument of ${call} is no function; pass the work there`);
  if (Object.prototype.toString.call(work).endsWith("GeneratorFunction]")) {
    throw new HoldfastError("the work is a generator, whose body would run after the release; pass an async function");
  }
  return [validateOptions(call, known, options), work];
}

/** An unknown option is no error, because released versions have ignored it. */
export function validateOptions(call: string, known: OptionName[], options: KeyOptions | undefined): KeyOptions {
  const isObject = typeof options === "object" && options !== null && !("aborted" in options);
  const ignored = isObject ? Object.keys(options).filter((name) => !known.includes(name as OptionName)) : [];
  for (const what of isObject || options == null ? ignored.map((name) => `the option ${name}`) : ["its options"]) {
    const warning = `holdfast: ${call} ignores ${what}; write { ${known.join(", ")} }`;
    if (!loggedWarnings.has(warning)) console.warn(warning);
    loggedWarnings.add(warning);
  }
  const get = <N extends OptionName>(name: N): KeyOptions[N] | undefined => (known.includes(name) ? options?.[name] : undefined);
  const [signal, wait, keepFor] = [get("signal"), get("waitMs") ?? 0, get("keepForMs")];
  if (signal && typeof signal.addEventListener !== "function") {
    throw new HoldfastError("signal is no AbortSignal; pass the signal of an AbortController");
  }
  // A number from the environment is a string.
  const [waitMs, keepForMs] = [Number(wait), keepFor === undefined ? undefined : Number(keepFor)];
  if (!(waitMs >= 0)) throw new HoldfastError(`waitMs is ${wait}; use 0 or more milliseconds`);
  const ifAvailable = get("ifAvailable") ?? false;
  if (typeof ifAvailable !== "boolean") throw new HoldfastError("ifAvailable is no boolean; use true or false");
  if (ifAvailable && waitMs > 0) throw new HoldfastError(`waitMs is ${wait}, but ifAvailable does not wait; pass only one of them`);
  if (keepForMs === undefined ? call === "once" : !(keepForMs >= 1000 && keepForMs <= MAX_KEEP_FOR_MS)) {
    throw new HoldfastError(`keepForMs is ${keepFor}; use one second to 24 hours, in milliseconds`);
  }
  return { signal: signal ? sharedDerivedSignal(signal) : undefined, waitMs, ifAvailable, keepForMs };
}
