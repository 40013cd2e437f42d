// Stands for the user's work in Node.
import { get } from "node:http";

/**
 * Does one step, and rejects if it fails or the signal aborts it.
 * @param {string} name
 * @param {number | bigint | string} [token]
 * @param {AbortSignal} [signal]
 * @returns {Promise<void>}
 */
export function step(name, token = 0, signal = undefined) {
  return new Promise((resolve, reject) => {
    const url = `${process.env.WORK_URL}/${encodeURIComponent(name)}?token=${token}`;
    get(url, { agent: false, signal }, (response) => {
      response.resume();
      if (response.statusCode === 200) resolve();
      else reject(new Error(response.statusMessage));
    }).on("error", reject);
  });
}
