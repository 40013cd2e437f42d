// Renders the timeline bar that shows who held a lock when.

/** @import { TimeScale } from "./choices.js" */
/** @import { Segment } from "./lanes.js" */
/** @import { Lock } from "./picture.js" */
import { h } from "./dom.js";
import { lanesByCluster } from "./lanes.js";
import { mergeShardLanes } from "./shard-lane.js";
import { formatShards } from "./shards.js";
import { formatCount, formatDuration, formatTimestamp } from "./words.js";

const POD_COLOR_COUNT = 4;
const GAP_CAUSES = { gap: ", after a failure", paused: ", after a pause began", vacant: "" };

/** @param {Lock} lock @param {TimeScale} scale @param {number} now */
export function renderTimeline(lock, scale, now) {
  /** Returns a time's distance from the right edge in percent, rounded to 0.1, which is less than a pixel. @param {number} at */
  const percent = (at) => Math.round(1000 * Math.min(1, Math.max(0, (now - at) / scale.millis))) / 10;
  const all = lock.shards ? [{ cluster: undefined, segments: mergeShardLanes(lock, now) }] : lanesByCluster(lock, now);
  const shown = all.map(({ cluster, segments }) => ({
    cluster,
    segments: segments.filter(({ until }) => now - until < scale.millis),
  }));
  const pods = [...new Set(lock.turns.map((term) => term.pod))];

  /** @param {Segment} segment */
  const renderSegment = (segment) => {
    const { kind, from, until, term, shards = [] } = segment;
    const style = {
      right: `${percent(until)}%`,
      width: `${Math.max(0, percent(from) - percent(until)).toFixed(1)}%`,
      "--tone": term ? `var(--tone-${pods.indexOf(term.pod) % POD_COLOR_COUNT})` : "",
    };
    const label = term
      ? shortPodName(term.cluster === lock.sharing?.here ? term.pod : term.pod.replace(/\.[^.]*$/, ""))
      : kind === "held"
        ? shards.length > 0 && `${shards.length} acquired`
        : kind === "paused" && (until < now || lock.suspend ? "paused" : "since a pause");
    return h("i", { class: kind, style, title: segmentTooltip(segment) }, label && h("span", {}, label));
  };

  /** @param {Segment["kind"]} kind */
  const countSegments = (kind) => new Set(shown.flatMap(({ segments }) => segments.filter((each) => each.kind === kind))).size;
  const spoken = `last ${scale.name}: ${formatCount(countSegments("held"), lock.shards ? "change" : "turn")}, ${formatCount(countSegments("gap") + countSegments("vacant"), "gap")}`;
  return h(
    "span",
    { class: "lanes", role: "img", "aria-label": spoken },
    shown.map(({ cluster, segments }) =>
      h(
        "span",
        { class: cluster ? "lane of-cluster" : "lane" },
        segments.map(renderSegment),
        cluster && h("b", {}, cluster === lock.sharing?.here ? `${cluster} (this one)` : cluster),
      ),
    ),
  );
}

/**
 * Shortens a pod name to its last part, such as "x7k2p" for "pay-5d9f8-x7k2p". A StatefulSet ordinal alone would say
 * little, so the word before it is kept: "shop-pay-0" becomes "pay-0".
 * @param {string} pod
 */
const shortPodName = (pod) => /[^-]+(-\d{1,3})?$/.exec(pod)?.[0] ?? pod;

/** @param {Segment} segment */
function segmentTooltip({ kind, from, until, term, shards }) {
  const [duration, start] = [formatDuration(until - from), formatTimestamp(from)];
  if (kind !== "held") {
    const lack = shards ? `no owner for ${formatShards(shards)}, within` : "nobody for";
    return `${lack} ${duration} from ${start}${GAP_CAUSES[kind]}`;
  }
  if (shards) return `${shards.length > 0 ? `${formatShards(shards)} acquired; ` : ""}held from ${start}`;
  return term?.until ? `${term.pod} for ${duration} from ${start}` : `${term?.pod} since ${start}`;
}
