// Durations, times and counts as text.

const TIMESTAMP_FORMAT = new Intl.DateTimeFormat([], {
  month: "short",
  day: "numeric",
  hour: "2-digit",
  minute: "2-digit",
  second: "2-digit",
  hourCycle: "h23",
});

/** Writes a duration with one unit, rounded down. @param {number} millis */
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

/** Appends a detail that may be empty. @param {string | undefined} sentence @param {string | undefined} detail */
export const appendDetail = (sentence = "", detail = "") => (detail ? `${sentence}: ${detail}` : sentence);

/** Sorts as Go does, whatever the browser's language. @param {string} one @param {string} other */
export const compareStrings = (one, other) => Number(one > other) - Number(one < other);
