// These results are the same in all languages and versions, or two pods could work on the same row.
import { createHash } from "node:crypto";
import { HoldfastError } from "./errors.js";
import type { Key } from "./types.js";

const MAX_ESCAPED_KEY_BYTES = 256;

/** Returns the shard of a key or an integer, from 0 to `of` - 1. A key goes by Java's `String.hashCode`, as in all clients. */
export function shardOf(key: Key, of: number): number {
  if (typeof key !== "string") return (Number(BigInt(key) % BigInt(of)) + of) % of;
  let hash = 0;
  for (let i = 0; i < key.length; i++) hash = (Math.imul(hash, 31) + key.charCodeAt(i)) | 0;
  return ((hash % of) + of) % of;
}

/** Returns the key itself, or its hash if it is too long for released sidecars. */
export function keyName(key: Key): string {
  if (typeof key === "bigint" || Number.isSafeInteger(key)) return String(key);
  if (typeof key !== "string" || key === "" || !key.isWellFormed()) {
    throw new HoldfastError("a key must be an integer, or a string of whole Unicode characters that is not empty");
  }
  const escaped = Buffer.byteLength(key.replace(/[!"$&-~]+/g, ""));
  if (Buffer.byteLength(key) + 2 * escaped <= MAX_ESCAPED_KEY_BYTES) return key;
  return `sha256:${createHash("sha256").update(key).digest("hex")}`;
}

/** Takes an empty name for a leader or a shard. */
export function fenceName(lock: string, name: string, slot: number): string {
  return lock + (name && `/${name.replace(/[%#]/g, encodeURIComponent)}`) + (slot === 0 ? "" : `#${slot}`);
}
