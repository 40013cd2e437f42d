// The functions in this file must return the same results in all client languages and versions. Otherwise two pods
// could disagree about a key's name or shard, and work on the same data.
import { createHash } from "node:crypto";
import { HoldfastError } from "./errors.js";
import type { Key } from "./types.js";

/** The longest key that published sidecar versions accept, measured after percent-encoding. */
const MAX_ESCAPED_KEY_BYTES = 256;

/**
 * Maps a key to a shard number from 0 to `of` - 1, where `of` is the number of shards. An integer is mapped by its
 * value. A string is hashed with the algorithm of Java's `String.hashCode`, as in all Holdfast clients.
 */
export function shardOf(key: Key, of: number): number {
  if (typeof key !== "string") return (Number(BigInt(key) % BigInt(of)) + of) % of;
  let hash = 0;
  for (let i = 0; i < key.length; i++) hash = (Math.imul(hash, 31) + key.charCodeAt(i)) | 0;
  return ((hash % of) + of) % of;
}

/**
 * Validates a key and returns the name to send to the sidecar: the key itself, or its hash if it exceeds the length
 * limit of published sidecar versions.
 */
export function keyName(key: Key): string {
  if (typeof key === "bigint" || Number.isSafeInteger(key)) return String(key);
  if (typeof key !== "string" || key === "" || !key.isWellFormed()) {
    throw new HoldfastError("a key must be an integer, or a string of whole Unicode characters that is not empty");
  }
  const escaped = Buffer.byteLength(key.replace(/[!"$&-~]+/g, ""));
  if (Buffer.byteLength(key) + 2 * escaped <= MAX_ESCAPED_KEY_BYTES) return key;
  return `sha256:${createHash("sha256").update(key).digest("hex")}`;
}

/**
 * Builds the value of `Lease.fence`, in the format `lock[/name][#slot]`. `name` is the name of the key, and is empty
 * for a leader or a shard.
 */
export function fenceName(lock: string, name: string, slot: number): string {
  return lock + (name && `/${name.replace(/[%#]/g, encodeURIComponent)}`) + (slot === 0 ? "" : `#${slot}`);
}
