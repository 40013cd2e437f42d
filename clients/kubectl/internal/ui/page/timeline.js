// The bar that shows who held a lock.

/** @import { Scale } from "./choices.js" */
/** @import { Stretch } from "./lanes.js" */
/** @import { Lock } from "./picture.js" */
import { h } from "./dom.js";
import { lanesByCluster } from "./lanes.js";
import { shardLane } from "./shard-lane.js";
import { shardsText } from "./shards.js";
import { count, moment, span } from "./words.js";

const TONES = 4;

/** @param {Lock} lock @param {Scale} scale @param {number} now */
export function timeline(lock, scale, now) {
  /** From the right edge, in steps that are smaller than a pixel. @param {number} at */
  const percent = (at) => Math.round(1000 * Math.min(1, Math.max(0, (now - at) / scale.millis))) / 10;
  const all = lock.shards ? [{ cluster: undefined, stretches: shardLane(lock, now) }] : lanesByCluster(lock, now);
  const shown = all.map(({ cluster, stretches }) => ({
    cluster,
    stretches: stretches.filter(({ kind, until }) => kind !== "unused" && now - until < scale.millis),
  }));
  const pods = [...new Set(lock.turns.map((turn) => turn.pod))];

  /** @param {Stretch} stretch */
  const piece = (stretch) => {
    const { kind, from, until, turn, shards = [] } = stretch;
    const style = {
      right: `${percent(until)}%`,
      width: `${Math.max(0, percent(from) - percent(until)).toFixed(1)}%`,
      "--tone": turn ? `var(--tone-${pods.indexOf(turn.pod) % TONES})` : "",
    };
    const label = turn
      ? shortName(turn.cluster === lock.sharing?.here ? turn.pod : turn.pod.replace(/\.[^.]*$/, ""))
      : kind === "held"
        ? shards.length > 0 && `${shards.length} acquired`
        : kind === "paused" && "paused";
    return h("i", { class: kind, style, title: title(stretch) }, label && h("span", {}, label));
  };

  /** @param {Stretch["kind"]} kind */
  const number = (kind) => new Set(shown.flatMap(({ stretches }) => stretches.filter((each) => each.kind === kind))).size;
  const spoken = `last ${scale.name}: ${count(number("held"), lock.shards ? "change" : "turn")}, ${count(number("gap"), "gap")}`;
  return h(
    "span",
    { class: "lanes", role: "img", "aria-label": spoken },
    shown.map(({ cluster, stretches }) =>
      h(
        "span",
        { class: cluster ? "lane of-cluster" : "lane" },
        stretches.map(piece),
        cluster && h("b", {}, cluster === lock.sharing?.here ? `${cluster} (this one)` : cluster),
      ),
    ),
  );
}

/** The part that differs among the pods of a workload. The number of a StatefulSet's pod says little alone. @param {string} pod */
const shortName = (pod) => /[^-]+(-\d{1,3})?$/.exec(pod)?.[0] ?? pod;

/** @param {Stretch} stretch */
function title({ kind, from, until, turn, shards }) {
  if (shards && kind === "gap") return `no owner for ${shardsText(shards)}, within ${span(until - from)} from ${moment(from)}`;
  if (shards) return `${shards.length > 0 ? `${shardsText(shards)} acquired` : "held"}, from ${moment(from)}`;
  if (turn && !turn.until) return `${turn.pod} since ${moment(from)}`;
  return `${turn?.pod ?? (kind === "paused" ? "paused" : "nobody")} for ${span(until - from)}, from ${moment(from)}`;
}
