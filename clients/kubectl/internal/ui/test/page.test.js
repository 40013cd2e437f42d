// The page in Chromium, served by the plugin, which reads a fake API server.

/** @import { Json, Screen, Tab } from "./browser.js" */
/** @import { ShortTerm } from "./made-up.js" */
import assert from "node:assert/strict";
import { after, afterEach, before, beforeEach, test } from "node:test";
import { Browser, eventually } from "./browser.js";
import { FakeApi } from "./fake-api.js";
import {
  FIRST_TOKEN,
  lockWithPods,
  manyLocks,
  minutesAgo,
  nodeSet,
  operatorLease,
  pausedFor,
  shardedLock,
  sharedLock,
  threeLocks,
} from "./made-up.js";
import { Plugin } from "./plugin.js";

/** @type {Browser} */
let browser;
/** @type {Tab} */
let tab;
/** @type {FakeApi} */
let api;
/** @type {Plugin} */
let plugin;

before(async () => {
  browser = await Browser.start();
  tab = await browser.newTab();
});
after(() => browser.close());
beforeEach(async () => {
  api = await new FakeApi().start();
  plugin = await new Plugin().start(api);
});
afterEach(async () => {
  await plugin.stop();
  api.stop();
  assert.deepEqual(browser.errors.splice(0), []);
});

/** @param {Json[]} objects @param {string} choices @param {Screen} [screen] */
async function open(objects, choices = "", screen = undefined) {
  api.put(objects);
  await tab.open(plugin.url + choices, screen);
  await tab.shows("#live, #notes", /\w/);
}

/** @param {string} pod */
const heldBy = (pod) => lockWithPods("shop/pay", { turns: [[pod, 10]], pods: ["a", "b"] });
const stretches = () => tab.each(".lane i", "it.className");
const tooltips = () => tab.each(".lane i", "it.title");

/** Returns one term for each of the shards from 0. @param {number} count @param {(shard: number) => ShortTerm} term */
const ofShards = (count, term) =>
  Array.from({ length: count }, (_, slot) => /** @type {ShortTerm} */ (Object.assign(term(slot), { 4: { slot } })));

test("locks that need a person come first, and each pod says why", async () => {
  await open(threeLocks());

  await tab.shows(".name", ["shop/mailer", "billing/payments", "shop/ledger"]);
  await tab.shows(".by", ["nobody", "payments-b9985b96c-p9nwp", "nobody"]);
  await tab.shows("#groups button", ["1 needs you", "1 fine", "1 idle"]);
  await tab.shows("title", /^\(1\) Locks/);
  await tab.shows(".needs-you .pods-of-lock td:nth-child(3)", Array(2).fill("its application does not answer GET :8080/healthz"));
  await tab.shows(".fine .turns td:nth-child(4)", ["still holds", "released", "vanished", "handed over"]);
  assert.deepEqual(await tab.each(".mark", "it.ariaLabel"), ["needs you", "fine", "idle"]);
});

test("a lock that another cluster holds is fine, has a lane for each cluster, and marks no namesake", async () => {
  const pods = ["pay-0", "pay-1"];
  await open(
    sharedLock("shop/pay", {
      turns: [
        ["pay-1", 50, 31, "HandedOver"],
        ["pay-0.fra", 30],
      ],
      pods,
    }),
  );

  await tab.shows(".fine .by", ["pay-0.fra"]);
  await tab.shows(".pods-of-lock td:nth-child(3)", ["can take over", "can take over"]);
  await tab.shows(".clusters td:not(:last-child)", ["fra", "2", "holds it", "dub (this one)", "2", "can take over"]);
  assert.deepEqual(await tab.each(".lane", "[...it.children].map((each) => each.textContent)"), [
    ["pay-1", "dub (this one)"],
    ["pay-0", "fra"],
  ]);
  assert.deepEqual(await tab.each("section button", "it.title"), ["kubectl holdfast hand-over pay --to-cluster dub -n shop"]);

  api.put(sharedLock("shop/pay", { turns: [["pay-0.fra", 30, 5, "Unknown"]], pods }, { suspended: true }));

  await tab.shows(".idle .by", ["nobody"]);
  await tab.shows(".clusters td:nth-child(3)", ["pauses it", "paused"]);
  assert.deepEqual(await stretches(), ["vacant", "held", "vacant"]);
});

test("a new holder shows without a reload, after a red gap of the right size", async () => {
  await open(heldBy("a"));
  await tab.shows(".by", ["a"]);

  api.put(
    lockWithPods("shop/pay", {
      turns: [
        ["a", 45, 30, "Vanished"],
        ["b", 15],
      ],
    }),
  );

  await tab.shows(".by", ["b"]);
  assert.deepEqual(await stretches(), ["held", "gap", "held"]);
  const [[share, background]] = await tab.each(
    ".lane .gap",
    "[it.offsetWidth / it.parentNode.offsetWidth, getComputedStyle(it).backgroundImage]",
  );
  assert.ok(Math.abs(share - 0.25) < 0.01, `a quarter of the hour, not ${share}`);
  assert.match(background, /rgb\(217, 45, 32\)/);
  await tab.shows(".turns .bad", ["nobody for 15 min", "vanished"]);

  api.delete(heldBy("a")[0]);
  await tab.shows("#locks", ["There are no locks."]);
});

test("a pause is not red, now or later", async () => {
  await open(lockWithPods("shop/pay", { ...pausedFor(20), turns: [["a", 45, 20, "Suspended"]] }));
  await tab.shows(".why", /^paused for 2\d min$/);
  assert.deepEqual(await stretches(), ["held", "paused"]);

  api.put(
    lockWithPods("shop/pay", {
      turns: [
        ["a", 45, 20, "Suspended"],
        ["a", 5],
      ],
    }),
  );

  await eventually(stretches, ["held", "paused", "held"]);
  assert.deepEqual(await tab.each("main .bad"), []);
});

test("a pause of shards is a pause, now and later", async () => {
  const spec = { mode: "Shards", shards: 8 };
  const before = ofShards(8, () => ["a", 45, 20, "Suspended"]);
  await open(lockWithPods("shop/pay", { ...pausedFor(20), spec: { ...spec, suspend: true }, turns: before }));
  await tab.shows(".lane i", ["8 acquired", "paused"]);

  api.put(lockWithPods("shop/pay", { spec, turns: before }));
  await tab.shows(".lane i", ["8 acquired", "since a pause"]);

  api.put(lockWithPods("shop/pay", { spec, turns: [...before, ...ofShards(8, () => ["a", 5])] }));
  await eventually(stretches, ["held", "paused", "held"]);
  await tab.shows(".turns td:nth-child(5)", ["paused for 15 min", ""]);
  assert.deepEqual(await tab.each("main .bad"), []);
});

test("the past stays as it was when a workload scales to zero and up again", async () => {
  /** @param {ShortTerm[]} turns @param {string[]} pods */
  const story = (turns, pods) => {
    const objects = lockWithPods("shop/pay", { turns, pods, isComplete: true });
    objects[0].metadata.creationTimestamp = minutesAgo(55);
    return objects;
  };
  /** @type {ShortTerm[]} */
  const past = [
    ["a", 50, 45, "Vanished"],
    ["b", 40, 35, "Released"],
  ];
  await open(story([], ["c"]));
  await eventually(stretches, ["vacant"]);

  const running = story([...past, ["c", 30]], ["c"]);
  api.put(running);
  const kinds = ["vacant", "held", "gap", "held", "vacant", "held"];
  await eventually(stretches, kinds);
  const shown = (await tooltips()).slice(0, 5);

  api.delete(running[1]);
  api.put(story([...past, ["c", 30, 20, "PodDeleted"]], []));
  await tab.shows(".why", ["no pod uses it now"]);
  assert.deepEqual(await stretches(), [...kinds, "vacant"]);
  assert.deepEqual((await tooltips()).slice(0, 5), shown);

  api.put(story([...past, ["c", 30, 20, "PodDeleted"], ["d", 5]], ["d"]));
  await eventually(stretches, [...kinds, "vacant", "held"]);
  assert.deepEqual((await tooltips()).slice(0, 5), shown);
});

test("the failing shard is marked, and not the one that moves to rebalance", async () => {
  const rounds = [0, 1, 2, 3, 4, 5].flatMap((round) => {
    const [from, until] = [7 - round, 6 - round];
    return /** @type {ShortTerm[]} */ ([
      ["a", from, until + 1 / 60, "Released", { slot: 1 }],
      ["b", from, until + 1 / 60, "Released", { slot: 3 }],
      ["a", until + 1 / 60, until, "Released", { slot: 3 }],
    ]);
  });
  const turns = [...rounds, ...ofShards(4, (shard) => [shard < 2 ? "a" : "b", 1])];
  await open(lockWithPods("shop/pay", { spec: { mode: "Shards", shards: 4 }, turns }));

  await tab.shows(".restless", ["1↻"]);
  await tab.shows(".why", /^shard 1 has lost an owner 6 times/);
});

test("the tooltip names all shards of a take-over, although they arrive one after another", async () => {
  const spec = { mode: "Shards", shards: 21 };
  /** @param {number} shard */
  const arrival = (shard) => 19 - Math.floor(shard / 3) / 60;
  const after = ofShards(21, (shard) => ["b", arrival(shard)]);
  await open([
    ...lockWithPods("shop/crash", { spec, turns: [...ofShards(21, () => ["a", 50, 20, "Vanished"]), ...after] }),
    ...lockWithPods("shop/move", { spec, turns: [...ofShards(21, (shard) => ["a", 50, arrival(shard), "Released"]), ...after] }),
  ]);

  await eventually(stretches, ["held", "gap", "held", "held", "held"]);
  for (const tooltip of await tooltips()) assert.match(tooltip, /shards 0-20\b/);
});

test("each of several holders has a hand-over command, if a pod can take over", async () => {
  const story = { spec: { holders: 2 }, turns: ofShards(2, (slot) => ["ab"[slot], 9]) };
  await open(lockWithPods("shop/pay", story));
  await tab.shows(".pods-of-lock td:last-child", ["", ""]);

  api.put(lockWithPods("shop/pay", { ...story, pods: ["a", "b", "c"] }));

  await eventually(
    () => tab.each("td button", "it.title"),
    ["kubectl holdfast hand-over pay --from a -n shop", "kubectl holdfast hand-over pay --from b -n shop"],
  );
});

test("long names are not cut", async () => {
  const names = ["eu", "us"].map((end) => `${"billing-reconciliation-".repeat(2)}${end}`);
  await open(names.flatMap((name) => lockWithPods(`customer-accounts/${name}`, { turns: [[`${name}-5d9f8-x7k2p`, 5]] })));

  await eventually(() => tab.each(".name, .by", "it.scrollWidth <= it.clientWidth"), [true, true, true, true]);
});

test("each slot has a lane, and a Mutex lock has none", async () => {
  await open([
    ...lockWithPods("shop/orders", { spec: { mode: "Mutex" }, pods: ["c"] }),
    ...lockWithPods("shop/workers", {
      spec: { holders: 3 },
      turns: [
        ["a", 9, undefined, undefined, { slot: 0 }],
        ["b", 8, undefined, undefined, { slot: 2 }],
      ],
    }),
  ]);

  await tab.shows(".by", ["(keys)", "2 of 3 slots"]);
  await tab.shows(".lane", ["a", "b"]);
  await tab.shows("code", ["kubectl holdfast keys orders -n shop"]);
});

test("a frozen sidecar of a Mutex lock is marked while it fails its liveness probe", async () => {
  const pods = ["frozen", "restarted", "starting", "thawed"];
  const objects = lockWithPods("shop/orders", { spec: { mode: "Mutex" }, pods });
  const secondsAgo = (/** @type {number} */ seconds) => new Date(Date.now() - seconds * 1000).toISOString();
  objects[2].status.initContainerStatuses = [{ name: "holdfast", state: { running: { startedAt: secondsAgo(1) } } }];
  const failure = (/** @type {string} */ pod, /** @type {number} */ seconds, probe = "Liveness") => ({
    kind: "Event",
    metadata: { namespace: "shop", uid: `Event ${pod}` },
    involvedObject: { uid: `Pod shop/${pod}` },
    message: `${probe} probe failed: context deadline exceeded`,
    lastTimestamp: secondsAgo(seconds),
  });
  await open([...objects, failure("restarted", 5), failure("starting", 5, "Startup"), failure("thawed", 50), failure("gone", 5)]);
  await tab.shows(".pods-of-lock td:nth-child(3)", Array(4).fill("acquires keys on demand"));

  api.put([failure("frozen", 0)]);

  await tab.shows(".pods-of-lock td:nth-child(3)", [
    ...Array(3).fill("acquires keys on demand"),
    "its sidecar has just failed a liveness probe",
  ]);
});

test("64 shards have one lane and a map, which marks those without an owner by sign and edge", async () => {
  await open(shardedLock("shop/orders", 64, ["gone", "a", "b"], [40, 41]));

  await tab.shows(".needs-you .by", ["62 of 64 shards on 2 pods"]);
  await tab.shows(".shards p", ["✕ no owner (2)", "a (32)", "b (30)"]);
  await tab.shows(".unowned li", ["40", "41"]);
  assert.deepEqual(await tab.each(".shards li:first-child", "getComputedStyle(it).borderStyle"), ["dashed", "solid", "solid"]);
  assert.equal((await tab.each(".lane")).length, 1);
  assert.deepEqual(await stretches(), ["held", "gap", "held", "vacant"]);
  await tab.shows(".turns td:last-child", ["shards 0-31", "shards 40-41", "shards 32-39, 42-63", "shards 0-31"]);
  await tab.shows("section button", ["Copy command"]);
});

test("a lock with prefer shows its condition, and the rank of each pod", async () => {
  const objects = lockWithPods("shop/pay", {
    turns: [["a", 10]],
    pods: ["a", "b"],
    spec: { prefer: [{ size: "large" }] },
    conditions: [{ type: "Preferred", status: "False", reason: "BetterPodSettling", message: "b is better" }],
  });
  objects[2].metadata.labels.size = "large";
  await open(objects);

  await tab.shows(".fine .preferred", ["Preferred: BetterPodSettling: b is better"]);
  await tab.shows(".pods-of-lock td:nth-child(3) span", [" · rank 1 (no entry matches)", " · rank 0 (size=large)"]);
});

test("hostile texts stay text, and the policy refuses HTML", async () => {
  const hostile = `<img src=x onerror="document.title='owned'">"'$(id)&amp;`;
  const objects = lockWithPods(`shop/${hostile.replaceAll(" ", "")}`, {
    turns: [
      ["a", 50, 40, hostile, { message: hostile }],
      [hostile, 30],
    ],
    conditions: [{ type: "Ready", status: "False", message: hostile }],
    pods: ["a", hostile],
  });
  objects[1].spec.nodeName = hostile;
  await open([...objects, nodeSet("holdfast-system/cluster", hostile)], `#q=${encodeURIComponent("<img")}`);

  await tab.shows(".why, .by", [hostile, hostile]);
  await tab.shows(".turns td:nth-child(4)", ["still holds", `${hostile}: ${hostile}`]);
  await tab.shows("section p.bad", [`redis-2 is Unreachable: ${hostile}`]);
  assert.deepEqual(await tab.each("main img, [onerror], td button"), []);
  await assert.rejects(tab.evaluate("document.body.innerHTML = '<b>'"), /TrustedHTML/);
  browser.errors.length = 0;
});

test("300 locks show, follow a change, and can be narrowed down", async () => {
  const objects = manyLocks();
  await open(objects, "#last=day");
  await tab.shows("#groups button", ["3 need you", "297 fine", "0 idle"]);
  assert.equal((await tab.each("summary", "1")).length, 300);
  await eventually(() => api.watches.size, 3);

  api.put(
    lockWithPods("travel/scheduler-us", { conditions: [{ type: "Ready", status: "False", message: "1 of 3 Redis nodes vote" }] }),
  );
  await tab.shows("#groups .bad", ["4 need you"]);
  await tab.click("#groups .bad");
  await tab.shows(".name", ["billing/poller-eu", "billing/relay-us", "billing/scheduler-asia", "travel/scheduler-us"]);
});

test("a person who may read one namespace sees all of it, and no complaint", async () => {
  api.allows = (_, namespace) => namespace === "shop";
  await open(threeLocks());
  await tab.shows("#notes", ["You may not list the locks of all namespaces. Enter one namespace above."]);

  await tab.click("#namespace");
  await tab.press(..."shop", "Enter");

  await tab.shows(".name", ["mailer", "ledger"]);
  await eventually(() => api.requests.filter((request) => request === "list redisnodesets").length, 2);
  await tab.shows("#notes, #live", ["live", ""]);
  assert.equal(await tab.evaluate("location.hash"), "#ns=shop");

  await tab.evaluate("location.hash = 'ns=../x'");
  await tab.shows("#notes", /"..\/x" is no name of a namespace/);
});

test("without the right to list pods, holders still show", async () => {
  api.allows = (kind) => kind !== "pods";
  await open(heldBy("a"));

  await tab.shows("#notes", /You may not list pods here/);
  await tab.shows(".fine .by", ["a"]);
});

test("a watch that ends is resumed, and after 410 the page lists again", async () => {
  const lists = () => api.requests.filter((request) => request === "list distributedlocks").length;
  await open(heldBy("a"));
  await eventually(() => api.watches.size, 3);
  api.put(heldBy("b"));
  await tab.shows(".by", ["b"]);

  api.endWatches();
  api.put(heldBy("a"));
  await tab.shows(".by", ["a"]);
  assert.ok(api.requests.includes("watch distributedlocks 4"), `${api.requests}`);
  assert.equal(lists(), 1);

  api.endWatches({ type: "ERROR", object: { kind: "Status", code: 410, message: "too old resource version" } });
  api.put(heldBy("b"));
  await tab.shows(".by", ["b"]);
  assert.equal(lists(), 2);
  await tab.shows("#notes", [""]);
});

test("the page says when its picture is old, and uses the server's clock", async () => {
  api.skew = 3 * 3_600_000;
  await open([...heldBy("a"), operatorLease(0)]);
  await tab.shows(".for", ["3 h"]);
  await tab.shows("#notes", /The operator has been away since/);

  api.stop();

  await tab.shows(".old #live", ["not live"]);
  await tab.shows("#notes", /tries again: the API server does not respond/);
  await tab.shows(".by, .for", ["a", "3 h"]);

  await plugin.stop();

  await tab.shows(".old #live", ["not live"]);
  await tab.shows("#notes", /does not answer. If it has ended, start it again, and open the address that it prints/);
});

test("the page is not live while the API server hangs, and catches up afterwards", async () => {
  await open(heldBy("a"));
  await eventually(() => api.watches.size, 3);

  api.hangs = true;
  api.put(heldBy("b"));
  await tab.shows("#live, .by", ["not live", "a"]);

  api.hangs = false;
  await tab.shows("#live, .by", ["live", "b"]);
});

test("after a restart of the plugin, the page says to open the new address, also after a reload", async () => {
  await open(heldBy("a"));

  await plugin.stop();
  plugin = await new Plugin().start(api, new URL(plugin.url).port);

  const advice = "kubectl holdfast ui has a new address at each start. Open the whole address that it has printed.";
  await tab.shows("#live, #notes", ["not live", `This picture is old: ${advice}`]);
  await tab.call("Page.reload");
  await eventually(() => tab.each("body", "it.textContent.trim()").catch(() => []), [advice]);
});

test("a hidden tab has no watches, and catches up when it shows again", async () => {
  await open(heldBy("a"));
  await eventually(() => api.watches.size, 3);

  const other = await browser.newTab();
  try {
    await eventually(() => api.watches.size, 0);
    api.put(heldBy("b"));
  } finally {
    await other.call("Page.close");
    await tab.call("Page.bringToFront");
  }

  await tab.shows(".by", ["b"]);
  await eventually(() => api.watches.size, 3);
});

test("the keyboard reaches everything, and the focus survives a change", async () => {
  await browser.call("Browser.grantPermissions", { permissions: ["clipboardReadWrite", "clipboardSanitizedWrite"] });
  await open([...threeLocks(), ...heldBy("a")]);
  await tab.shows(".name", ["shop/mailer", "billing/payments", "shop/pay", "shop/ledger"]);

  await tab.press("j", "j", "j", "j", "k", "Enter", "t", "Tab");
  await tab.shows("[open] .name, .scale [aria-pressed=true]", ["day", "shop/pay"]);
  api.put(lockWithPods("shop/pay", { turns: [["a", 10]], conditions: [{ type: "Ready", status: "False" }] }));
  await tab.shows(".name", ["shop/mailer", "shop/pay", "billing/payments", "shop/ledger"]);
  await tab.press("Enter");
  await tab.shows("button:focus", ["Copied"]);
  assert.equal(
    await tab.evaluate("navigator.clipboard.readText()"),
    `kubectl -n shop annotate --overwrite pod a resign.holdfast.dev/pay="${FIRST_TOKEN} b"`,
  );

  await tab.press("/", ..."ledger-1");
  await tab.shows(".name", ["shop/ledger"]);
  assert.equal(await tab.evaluate("location.hash"), "#q=ledger-1&last=day&open=shop/pay");
  await tab.press("Escape");
  await eventually(async () => (await tab.each(".name")).length, 4);
});

test("nothing is wider than a phone, in the dark theme too", async () => {
  const long = "x".repeat(63);
  const objects = lockWithPods(`${long}/${long}`, {
    turns: [[long, 5]],
    conditions: [{ type: "Ready", status: "False", message: long + long }],
  });
  await open([...threeLocks(), ...objects], `#open=billing/payments,shop/mailer,${long}/${long}`, {
    width: 390,
    height: 3000,
    dark: true,
  });
  await tab.shows(".votes", ["■■■", "■■■", "■■■"]);

  const beyond = await tab.each(
    "header *, summary > *, td, section p, footer *",
    "it.getBoundingClientRect().right > 380 && it.outerHTML",
  );
  assert.deepEqual(beyond.filter(Boolean), []);
  assert.deepEqual(await tab.each("html", "it.scrollWidth"), [390]);
  assert.deepEqual(await tab.each("body", "getComputedStyle(it).backgroundColor"), ["rgb(15, 18, 23)"]);
});

test("the timeline has round clock times of the browser's zone", async () => {
  await tab.call("Emulation.setTimezoneOverride", { timezoneId: "Asia/Kathmandu" });
  await open(heldBy("a"), "#last=day");
  await tab.shows(".zone", ["Times in GMT+5:45"]);
  const labels = await tab.each(".ticks span", "it.textContent");
  assert.deepEqual(labels.toSorted(), ["00:00", "04:00", "08:00", "12:00", "16:00", "20:00"]);
  await tab.call("Emulation.setTimezoneOverride", { timezoneId: "" });
});

test("the page names its cluster, and its commands reach that cluster", async () => {
  await open(threeLocks());
  await tab.shows("#cluster", ["in cluster fake"]);
  await tab.evaluate(
    `import("./connection.js").then((it) => Object.assign(it.connection, { cluster: "prod", options: " --context=prod" }))`,
  );
  await tab.shows("#cluster", ["in cluster prod"]);
  await tab.shows(".idle code", ["kubectl holdfast --context=prod resume ledger -n shop"]);
  assert.match((await tab.each(".fine section button", "it.title"))[0], /^kubectl --context=prod -n billing annotate /);
});

test("each heading stands above its column", async () => {
  await open(heldBy("a"));
  const left = "it.getBoundingClientRect().left";
  await eventually(() => tab.each("summary > :not(.mark)", left), await tab.each("#axis > :not(.scale)", left));
});
