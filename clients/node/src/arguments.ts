// Validates the arguments of the public methods at run time, because many callers use plain JavaScript.
import { HoldfastError } from "./errors.js";
import { quote } from "./quote.js";
import { sharedDerivedSignal } from "./signals.js";
import type { KeyOptions, WorkerOptions } from "./types.js";

const MAX_KEEP_FOR_MS = 24 * 3_600_000;

/** The trailing arguments of a call: the work function, optionally preceded by options, as in `navigator.locks`. */
export type Arguments<O, W> = [work: W] | [options: O, work: W];

type AllOptions = KeyOptions & WorkerOptions;
type OptionName = keyof AllOptions;

/** Splits the trailing arguments of the method named `call` into its validated options and its work function. */
export function parseArguments<W>(call: string, known: OptionName[], rest: Arguments<AllOptions, W>): [AllOptions, W] {
  const [options, work] = rest.length === 1 ? [{}, rest[0]] : rest;
  if (typeof work !== "function") throw new HoldfastError(`the last argument of ${call} is no function; pass the work there`);
  if (Object.prototype.toString.call(work).endsWith("GeneratorFunction]")) {
    throw new HoldfastError("the work is a generator, whose body would run after the release; pass an async function");
  }
  return [validateOptions(call, known, options), work];
}

/**
 * Validates and normalizes the options of the method named `call`. It throws a `TypeError` for an option that is not in
 * `known`, because a call with a misspelled option would otherwise run with the default.
 */
export function validateOptions(call: string, known: OptionName[], given: AllOptions | undefined): AllOptions {
  const options = given ?? {};
  const advice = (): string => `write { ${known.join(", ")} }`;
  if (typeof options !== "object" || "aborted" in options) throw new TypeError(`${call} takes its options in a plain object; ${advice()}`);
  const unknown = Object.keys(options).find((name) => !known.includes(name as OptionName));
  if (unknown !== undefined) throw new TypeError(`${call} has no option ${quote(unknown)}; ${advice()}`);
  const get = <N extends OptionName>(name: N): AllOptions[N] | undefined => (known.includes(name) ? options[name] : undefined);
  const [signal, wait, keepFor] = [get("signal"), get("waitMs") ?? 0, get("keepForMs")];
  if (signal && typeof signal.addEventListener !== "function") {
    throw new HoldfastError("signal is no AbortSignal; pass the signal of an AbortController");
  }
  // Accept numeric strings, such as the values of environment variables.
  const [waitMs, keepForMs] = [Number(wait), keepFor === undefined ? undefined : Number(keepFor)];
  if (!(waitMs >= 0)) throw new HoldfastError(`waitMs is ${quote(wait)}; use 0 or more milliseconds`);
  const ifAvailable = get("ifAvailable") ?? false;
  if (typeof ifAvailable !== "boolean") throw new HoldfastError("ifAvailable is no boolean; use true or false");
  if (ifAvailable && waitMs > 0) throw new HoldfastError(`waitMs is ${waitMs}, but ifAvailable does not wait; pass only one of them`);
  if (keepForMs === undefined ? call === "once" : !(keepForMs >= 1000 && keepForMs <= MAX_KEEP_FOR_MS)) {
    throw new HoldfastError(`keepForMs is ${keepFor === undefined ? "missing" : quote(keepFor)}; use one second to 24 hours, in milliseconds`);
  }
  const exitOnOverrun = get("exitOnOverrun") ?? true;
  if (typeof exitOnOverrun !== "boolean") throw new HoldfastError("exitOnOverrun is no boolean; use true or false");
  return { signal: signal ? sharedDerivedSignal(signal) : undefined, waitMs, ifAvailable, keepForMs, exitOnOverrun };
}
