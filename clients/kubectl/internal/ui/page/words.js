// Formats durations, timestamps and counts.

const TIMESTAMP_FORMAT = new Intl.DateTimeFormat([], {
  month: "short",
  day: "numeric",
  hour: "2-digit",
  minute: "2-digit",
  second: "2-digit",
  hourCycle: "h23",
});

/** Formats a duration in a single unit, rounded down, such as "5 min". @param {number} millis */
export function formatDuration(millis) {
  const seconds = Math.max(0, Math.floor(millis / 1000));
  if (!Number.isFinite(seconds)) return "an unknown time";
  if (seconds < 100) return `${seconds} s`;
  if (seconds < 100 * 60) return `${Math.floor(seconds / 60)} min`;
  if (seconds < 48 * 3600) return `${Math.floor(seconds / 3600)} h`;
  return `${Math.floor(seconds / 86_400)} days`;
}

/** @param {number} millis */
export const formatTimestamp = (millis) => (Number.isFinite(millis) ? TIMESTAMP_FORMAT.format(millis) : "an unknown time");

/** @param {number} number @param {string} noun whose plural ends in s */
export const formatCount = (number, noun) => `${number} ${noun}${number === 1 ? "" : "s"}`;

/**
 * Returns "sentence: detail", or only the sentence if the detail is empty.
 * @param {string | undefined} sentence @param {string | undefined} detail
 */
export const appendDetail = (sentence = "", detail = "") => (detail ? `${sentence}: ${detail}` : sentence);

/**
 * Compares strings independently of the browser's locale, so that the order matches Go's.
 * @param {string} one @param {string} other
 */
export const compareStrings = (one, other) => Number(one > other) - Number(one < other);
