import { clearTimeout, setTimeout } from "./clock.js";

/** The pauses of one loop. If it is woken between two pauses, it skips the next one. */
export class Sleeper {
  #isWoken = false;
  #resolveSleep: (() => void) | undefined;

  wake(): void {
    this.#isWoken = true;
    this.#resolveSleep?.();
  }

  /** Also ends when the signal aborts, and never rejects. */
  async sleep(ms: number, signal?: AbortSignal): Promise<void> {
    if (ms > 0 && !this.#isWoken && !signal?.aborted) {
      const wake = (): void => this.wake();
      const timer = setTimeout(wake, ms);
      signal?.addEventListener("abort", wake);
      await new Promise<void>((resolve) => (this.#resolveSleep = resolve));
      signal?.removeEventListener("abort", wake);
      clearTimeout(timer);
    }
    this.#isWoken = false;
  }
}
