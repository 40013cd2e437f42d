import { clearTimeout, setTimeout } from "./clock.js";

/**
 * An interruptible sleep for one loop. If `wake` is called while the loop is not sleeping, the next `sleep` returns
 * immediately.
 */
export class Sleeper {
  #isWakePending = false;
  #resolveSleep: (() => void) | undefined;

  wake(): void {
    this.#isWakePending = true;
    this.#resolveSleep?.();
  }

  /** Waits until the time has passed, `wake` is called or the signal aborts. Never rejects. */
  async sleep(ms: number, signal?: AbortSignal): Promise<void> {
    if (ms > 0 && !this.#isWakePending && !signal?.aborted) {
      const wake = (): void => this.wake();
      const timer = setTimeout(wake, ms);
      signal?.addEventListener("abort", wake);
      await new Promise<void>((resolve) => (this.#resolveSleep = resolve));
      signal?.removeEventListener("abort", wake);
      clearTimeout(timer);
    }
    this.#isWakePending = false;
  }
}
