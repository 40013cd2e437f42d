// Exits the process after an overrun: work that still runs although its validity has ended.
import { writeSync } from "node:fs";

/**
 * How long work may run after it was told to stop, even without validity. After a process pause or a blocked event
 * loop, the lease has already expired when the work first has a chance to notice.
 */
export const MIN_TIME_TO_STOP_MS = 1000;
/** `EX_SOFTWARE` of sysexits.h. All clients use this code. */
const EXIT_CODE = 70;

/** Exits without the listeners of `exit`, which could block or change the exit code. */
export function logAndExit(message: string): void {
  try {
    // Write to the file descriptor, because the console may be replaced, and may buffer or drop the line.
    writeSync(2, `holdfast: ${message}\n`);
  } finally {
    process.removeAllListeners("exit");
    process.exit(EXIT_CODE);
  }
}
