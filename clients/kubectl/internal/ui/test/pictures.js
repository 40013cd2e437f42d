// node pictures.js ADDRESS: takes docs/page.png from a running "kubectl holdfast ui". The address must open a lock.

import { writeFile } from "node:fs/promises";
import { Browser } from "./browser.js";

const browser = await Browser.start();
try {
  const tab = await browser.newTab();
  await tab.open(process.argv[2], { height: 760 });
  await tab.shows(".votes", /./);
  const { data } = await tab.call("Page.captureScreenshot");
  await writeFile(new URL("../../../../../docs/page.png", import.meta.url), data, "base64");
} finally {
  await browser.close();
}
