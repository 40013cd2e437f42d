// node pictures.js: draws the pictures of the page in docs/ again, from made-up locks.

import { writeFile } from "node:fs/promises";
import { Browser } from "./browser.js";
import { FakeApi } from "./fake-api.js";
import { threeLocks } from "./made-up.js";

const PICTURES = [
  { name: "page.png", objects: threeLocks(), choices: "#open=billing/payments", ready: ".votes", screen: { height: 690 } },
];

const browser = await Browser.start();
try {
  for (const { name, objects, choices, ready, screen } of PICTURES) {
    const api = await new FakeApi().start();
    api.put(objects);
    const tab = await browser.newTab();
    await tab.open(api.url + choices, screen);
    await tab.shows(ready, /./);
    const { data } = await tab.call("Page.captureScreenshot");
    await writeFile(new URL(`../../../../../docs/${name}`, import.meta.url), data, "base64");
    api.stop();
  }
} finally {
  await browser.close();
}
