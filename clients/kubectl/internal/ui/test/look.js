// node look.js URL: opens the page, and prints its text whenever that changes, until the standard input ends.
// LauncherTest looks at ./holdfast local with it.

import { setTimeout as sleep } from "node:timers/promises";
import { Browser } from "./browser.js";

const browser = await Browser.start();
try {
  const tab = await browser.newTab();
  await tab.open(process.argv[2]);
  process.stdin.resume();
  for (let last = ""; !process.stdin.readableEnded; await sleep(100)) {
    const text = await tab.evaluate("document.body?.innerText ?? ''");
    if (text !== last) console.log(text, ...browser.errors);
    last = text;
  }
} finally {
  await browser.close();
}
