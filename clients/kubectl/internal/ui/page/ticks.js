// The tick labels of the timeline's axis, in the browser's time zone.

/** @import { TimeScale } from "./choices.js" */

const CLOCK_TIME_FORMAT = new Intl.DateTimeFormat([], { hour: "2-digit", minute: "2-digit", hourCycle: "h23" });
const TIME_ZONE_FORMAT = new Intl.DateTimeFormat([], { timeZoneName: "short" });

/**
 * Returns ticks at round clock times, newest first, each with its distance from the right edge in percent.
 * @param {TimeScale} scale @param {number} now
 */
export function axisTicks({ millis, step }, now) {
  const sinceLast = (now - new Date(now).getTimezoneOffset() * 60_000) % step;
  return Array.from({ length: millis / step }, (_, index) => {
    const age = sinceLast + index * step;
    return { label: CLOCK_TIME_FORMAT.format(now - age), right: Math.round((1000 * age) / millis) / 10 };
  });
}

/** @param {number} now */
export const timeZoneName = (now) => TIME_ZONE_FORMAT.formatToParts(now).find(({ type }) => type === "timeZoneName")?.value;
