// The modules that lay out a picture, without a browser. The plugin gives them their locks.

/** @import { Lock } from "../page/picture.js" */
/** @import { Json } from "./browser.js" */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { formatChoices, parseChoices, TIME_SCALES } from "../page/choices.js";
import { readLines } from "../page/feed.js";
import { lanesBySlot } from "../page/lanes.js";
import { mergeShardLanes } from "../page/shard-lane.js";
import { formatRanges, groupShardMoves, sortedUnique } from "../page/shards.js";
import { formatDuration } from "../page/words.js";
import { FakeApi } from "./fake-api.js";
import { lockWithPods, minutesAgo, pausedFor, sharedLock } from "./made-up.js";
import { Plugin } from "./plugin.js";

const examples = JSON.parse(readFileSync(new URL("../../../testdata/examples.json", import.meta.url), "utf8"));
const NOW = Date.parse(minutesAgo(0));

/** Returns the locks of the plugin's first picture of these objects. @param {Json[]} objects @returns {Promise<Record<string, Lock>>} */
async function served(objects) {
  const api = await new FakeApi().start();
  const plugin = new Plugin();
  try {
    api.put(objects);
    await plugin.start(api);
    for await (const line of readLines(await fetch(`${plugin.url}pictures`))) {
      const { locks } = JSON.parse(line);
      if (locks) return locks;
    }
    throw new Error("the stream has ended without locks");
  } finally {
    await plugin.stop();
    api.stop();
  }
}

/** @param {number} seed @returns {(bound: number) => number} */
function seeded(seed) {
  let state = seed * 7919;
  return (bound) => {
    state = (state * 48_271) % 2_147_483_647;
    return state % bound;
  };
}

test("spans are those of the examples", () => {
  assert.ok(examples.spans.length > 0);
  for (const { seconds, text } of examples.spans) assert.equal(formatDuration(seconds * 1000), text);
});

test("moves are those of the examples", () => {
  assert.ok(examples.moves.length > 0);
  for (const { name, turns, want } of examples.moves)
    assert.deepEqual({ name, moves: groupShardMoves(turns) }, { name, moves: want });
});

test("ranges can be read back, and are the shortest", () => {
  for (let seed = 1; seed <= 300; seed++) {
    const random = seeded(seed);
    const numbers = sortedUnique(Array.from({ length: 1 + random(100) }, () => random(64)));
    const parts = formatRanges(numbers).split(", ");
    const read = parts.flatMap((part) => {
      const [first, last = first] = part.split("-").map(Number);
      return Array.from({ length: last - first + 1 }, (_, i) => first + i);
    });
    assert.deepEqual(read, numbers, `seed ${seed}`);
    assert.equal(parts.length, numbers.filter((number) => !numbers.includes(number + 1)).length, `seed ${seed}`);
  }
});

test("the one lane of shards shows each gap of each shard, and no other", async () => {
  const pasts = Array.from({ length: 100 }, (_, i) => {
    const random = seeded(i + 1);
    return [0, 1, 2, 3].flatMap((slot) => {
      const end = 10 + random(30);
      /** @type {import("./made-up.js").ShortTerm[]} */
      const both = [
        ["a", 50, end, "Vanished", { slot }],
        ["b", end - random(4), undefined, undefined, { slot }],
      ];
      return both;
    });
  });
  const locks = await served(
    pasts.flatMap((turns, i) => lockWithPods(`seed-${i + 1}/b`, { spec: { mode: "Shards", shards: 4 }, turns })),
  );
  for (const [i, past] of pasts.entries()) {
    const seed = i + 1;
    const lane = mergeShardLanes(locks[`seed-${seed}/b`], NOW);
    for (let minute = 0.5; minute < 50; minute++) {
      const at = Date.parse(minutesAgo(minute));
      const owned = past.filter(([, from, until = 0]) => from > minute && minute > until).length;
      const shown = lane.filter(({ from, until }) => from < at && at < until).map(({ kind }) => kind);
      assert.deepEqual(shown, [owned === 4 ? "held" : "gap"], `seed ${seed}, minute ${minute}`);
    }
  }
});

/** @param {Json[]} objects */
const kinds = async (objects) =>
  lanesBySlot((await served(objects))["a/b"], NOW).map((lane) => lane.map(({ kind }) => kind).join(" "));

test("a time without a holder is shown by how the last term ended, whatever the pods do now", async () => {
  for (const pods of [[], ["x"]]) {
    /** @param {import("./made-up.js").Scenario} story */
    const lanes = (story) => kinds(lockWithPods("a/b", { pods, ...story }));
    assert.deepEqual(await lanes({}), ["vacant"]);
    assert.deepEqual(await lanes({ turns: [["x", 50, 45, "PodDeleted"]] }), ["held vacant"]);
    assert.deepEqual(await lanes({ turns: [["x", 50, 45, "LostQuorum"]] }), ["held gap"]);
    assert.deepEqual(await lanes({ turns: [["x", 50, 45, "Suspended"]] }), ["held paused"]);
    assert.deepEqual(await lanes({ ...pausedFor(5), turns: [["x", 50, 45, "Vanished"]] }), ["held gap paused"]);
  }
});

test("a slot that no longer exists is not vacant", async () => {
  assert.deepEqual(
    await kinds(
      lockWithPods("a/b", {
        turns: [
          ["x", 50, 45, "Released", { slot: 1 }],
          ["y", 40],
        ],
      }),
    ),
    ["held", "held"],
  );
});

test("a time in which another cluster may have held the lock is no gap", async () => {
  const objects = sharedLock("a/b", {
    turns: [
      ["x.fra", 50, 45, "Unknown"],
      ["x", 40, 35, "Released"],
      ["y.fra", 30, 25, "Unknown"],
    ],
    pods: ["x"],
  });
  assert.deepEqual(await kinds(objects), ["held held held vacant"]);
  objects[0].status.clusters = undefined;
  assert.deepEqual(await kinds(objects), ["held held held"]);
});

test("segments never overlap, and every time of two seconds without a holder has one", async () => {
  const objects = Array.from({ length: 300 }, (_, i) => {
    const random = seeded(i + 1);
    let at = 2000;
    /** @type {import("./made-up.js").ShortTerm[]} */
    const past = Array.from({ length: 1 + random(19) }, () => {
      const from = at - random(4) / 60;
      at = from - random(60);
      return [`pod-${random(3)}`, from, at, ["Released", "Vanished", "Suspended"][random(3)]];
    });
    return lockWithPods(`seed-${i + 1}/b`, { turns: past });
  });
  const locks = await served(objects.flat());
  for (let seed = 1; seed <= 300; seed++) {
    const [lane] = lanesBySlot(locks[`seed-${seed}/b`], NOW);
    assert.equal(lane.at(-1)?.until, NOW, `seed ${seed}`);
    for (let i = 1; i < lane.length; i++) assert.ok([0, 1000].includes(lane[i].from - lane[i - 1].until), `seed ${seed}`);
  }
});

test("the address keeps any choices", () => {
  for (let seed = 1; seed <= 300; seed++) {
    const random = seeded(seed);
    const text = () =>
      Array.from({ length: random(8) }, () => ["a", " ", "&", "#", "=", "%2F", "+", "/", ",", "ü"][random(10)]).join("");
    const choices = {
      namespace: text(),
      filter: text(),
      only: undefined,
      scale: TIME_SCALES[random(4)],
      open: new Set(["a/b", "c/d"].slice(random(3))),
    };
    assert.deepEqual(parseChoices(formatChoices(choices)), choices, `seed ${seed}`);
  }
});
