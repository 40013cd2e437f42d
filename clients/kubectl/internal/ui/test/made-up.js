// Made-up objects, for the tests and the pictures.

/** @import { Term } from "../page/picture.js" */
/** @import { Json } from "./browser.js" */

/**
 * @typedef {[pod: string, from: number, until?: number, ended?: string, more?: Partial<Term>]} ShortTerm Times are minutes ago.
 * @typedef {object} Scenario
 * @property {ShortTerm[]} [turns]
 * @property {string[]} [pods] by default, those of the turns
 * @property {Json} [spec]
 * @property {Json[]} [conditions] replace the usual ones of their types
 * @property {boolean} [isComplete] whether the first of the turns is the first that the lock has had
 * @property {Json} [report] what the pods say that do not hold the lock
 */

const START = Math.floor(Date.now() / 1000) * 1000;
export const FIRST_TOKEN = 1798017938355347;

/** @param {number} minutes */
export const minutesAgo = (minutes) => new Date(START - Math.round(minutes * 60) * 1000).toISOString().replace(".000", "");

/** @param {string} kind @param {string} key @param {object} [more] */
function object(kind, key, more) {
  const [namespace, name] = key.split(/\/(.*)/);
  return {
    kind,
    metadata: { namespace, name, uid: `${kind} ${key}`, generation: 1, creationTimestamp: minutesAgo(3000), ...more },
  };
}

/** Returns a lock, and then its pods. @param {string} key @param {Scenario} story @returns {Json[]} */
export function lockWithPods(
  key,
  { turns = [], pods = turns.map(([pod]) => pod), spec, conditions = [], report, isComplete } = {},
) {
  const history = turns.map(([pod, from, until, ended, more], i) => ({
    pod,
    fencingToken: FIRST_TOKEN + i * 731_904_113,
    since: minutesAgo(from),
    until: until === undefined ? undefined : minutesAgo(until),
    ended,
    ...more,
  }));
  const holders = history.filter((turn) => !turn.until);
  const lock = {
    ...object("DistributedLock", key),
    spec: { mode: "Leader", holders: 1, leaseDuration: "10s", ...spec },
    status: {
      history,
      holders,
      transitions: history.length + (isComplete ? 0 : 1),
      conditions: [
        ...conditions,
        { type: "Ready", status: "True", reason: "Ready", message: "3 of 3 Redis nodes vote" },
        { type: "NodeSetReady", status: "True", message: "3 of 3 Redis nodes vote" },
        {
          type: "Held",
          status: holders.length > 0 ? "True" : "False",
          lastTransitionTime: history.at(-1)?.until ?? minutesAgo(30),
        },
      ],
    },
  };
  const { namespace, name } = lock.metadata;
  const running = { running: { startedAt: minutesAgo(3000) } };
  return [
    lock,
    ...[...new Set(pods)].map((pod, i) => {
      const said = holders.some((turn) => turn.pod === pod)
        ? { status: "True", reason: "Held" }
        : { status: "False", reason: "Campaigning", ...report };
      return {
        ...object("Pod", `${namespace}/${pod}`, {
          labels: { "holdfast.dev/inject": "true" },
          annotations: { "holdfast.dev/locks": name },
        }),
        spec: { nodeName: `node-${(i % 3) + 1}`, initContainers: [{ name: "holdfast" }] },
        status: {
          phase: "Running",
          conditions: [{ type: `holdfast.dev/${name}`, lastTransitionTime: minutesAgo(60), ...said }],
          initContainerStatuses: [{ name: "holdfast", state: running }],
        },
      };
    }),
  ];
}

/**
 * A lock that the clusters fra and dub share, as dub sees it. A pod of fra is written pod.fra.
 * @param {string} key @param {Scenario} story @param {{candidates?: number, suspended?: boolean}} [fra] @returns {Json[]}
 */
export function sharedLock(key, story, fra = {}) {
  const [lock, ...pods] = lockWithPods(key, { ...story, spec: { nodeSet: "eu", ...story.spec } });
  for (const each of lock.status.history) {
    if (each.until && each.pod.endsWith(".fra")) each.message = "the lock's history in that cluster says why";
  }
  const [turn] = lock.status.holders;
  const [pod, cluster = "dub"] = turn?.pod.split(".") ?? [];
  const holder = turn && { ...turn, pod, cluster };
  const clusters = [
    { name: "fra", candidates: 2, ...fra },
    { name: "dub", candidates: pods.length },
  ];
  Object.assign(lock.status, { cluster: "dub", clusters, holder, holders: holder?.cluster === "dub" ? [holder] : [] });
  return [lock, ...pods];
}

/**
 * A Shards lock whose shards are dealt among pods. The first pod vanished 20 minutes ago, and another took its shards a minute later.
 * @param {string} key @param {number} shards @param {string[]} pods @param {number[]} [unowned] have had no owner for 5 minutes
 */
export function shardedLock(key, shards, [gone, ...pods], unowned = []) {
  const turns = Array.from({ length: shards }, (_, slot) => {
    const place = Math.floor((slot * pods.length) / shards);
    const [until, ended] = unowned.includes(slot) ? [5, "Released"] : [];
    /** @type {ShortTerm[]} */
    const before = place === 0 ? [[gone, 50, 20, "Vanished", { slot }]] : [];
    /** @type {ShortTerm} */
    const last = [pods[place], place === 0 ? 19 : 50, until, ended, { slot }];
    return [...before, last];
  });
  const byAge = turns.flat().sort((one, other) => other[1] - one[1]);
  return lockWithPods(key, { spec: { mode: "Shards", shards }, turns: byAge, pods });
}

/** @param {string} key @param {string} [fault] why the last node does not vote */
export const nodeSet = (key, fault) => ({
  ...object("RedisNodeSet", key),
  status: {
    quorum: 2,
    nodes: [0, 1, 2].map((i) => ({
      name: `redis-${i}`,
      ...(fault && i === 2 ? { state: "Unreachable", reason: fault } : { state: "Voting" }),
    })),
  },
});

/** @param {number} minutes since its renewal */
export const operatorLease = (minutes) => ({
  ...object("Lease", "holdfast-system/holdfast-operator"),
  spec: { renewTime: minutesAgo(minutes) },
});

/** @param {number} minutes @returns {Scenario} */
export const pausedFor = (minutes) => ({
  spec: { suspend: true },
  conditions: [{ type: "Suspended", status: "True", observedGeneration: 1, lastTransitionTime: minutesAgo(minutes) }],
  report: { reason: "Suspended" },
});

/** @type {Scenario} */
const UNHEALTHY = {
  spec: { appHealth: { httpGet: { path: "/healthz", port: 8080 } } },
  report: { reason: "NotHeld", message: "unhealthy: its application is not healthy or does not run, so it does not campaign" },
};

export const threeLocks = () => [
  ...lockWithPods("billing/payments", {
    turns: [
      ["payments-b9985b96c-sw2jv", 95, 44, "HandedOver"],
      ["payments-b9985b96c-k4x7d", 44, 27, "Vanished"],
      ["payments-b9985b96c-dgrdp", 26.8, 12, "Released"],
      ["payments-b9985b96c-p9nwp", 12],
    ],
    pods: ["payments-b9985b96c-sw2jv", "payments-b9985b96c-dgrdp", "payments-b9985b96c-p9nwp"],
  }),
  ...lockWithPods("shop/mailer", {
    ...UNHEALTHY,
    turns: [
      ["mailer-595c5465b9-drljf", 200, 31, "Released"],
      ["mailer-595c5465b9-x2m8q", 31, 9, "Unhealthy"],
    ],
  }),
  ...lockWithPods("shop/ledger", {
    ...pausedFor(17),
    turns: [["ledger-0", 300, 17, "Suspended"]],
    pods: ["ledger-0", "ledger-1"],
  }),
  nodeSet("holdfast-system/cluster"),
];

/** 300 locks with 900 pods, and turns over a day. Three of them need a person. */
export function manyLocks() {
  const teams = ["ads", "billing", "crm", "data", "identity", "maps", "media", "search", "shop", "travel"];
  const jobs = ["archiver", "cleaner", "compactor", "exporter", "importer", "indexer", "mailer", "poller", "relay", "scheduler"];
  let seed = 35;
  /** @param {number} bound */
  const random = (bound) => {
    seed = (seed * 48_271) % 2_147_483_647;
    return seed % bound;
  };
  return Array.from({ length: 300 }, (_, i) => {
    const name = `${jobs[i % 10]}-${["eu", "us", "asia"][Math.floor(i / 100)]}`;
    const pods = [0, 1, 2].map(() => `${name}-7c9d6f-${(36 ** 4 + random(35 * 36 ** 4)).toString(36)}`);
    const isSick = i % 101 === 17;
    /** @type {ShortTerm[]} */
    const turns = [];
    for (let from = 1500; ;) {
      const until = from - 120 - random(700);
      const pod = pods[turns.length % 3];
      if (until < 120) {
        turns.push(isSick ? [pod, from, 20 + random(60), "Released"] : [pod, from]);
        break;
      }
      const vanishes = random(9) === 0;
      turns.push([pod, from, until, vanishes ? "Vanished" : "HandedOver"]);
      from = until - (vanishes ? 0.2 + random(20) : 0);
    }
    return lockWithPods(`${teams[Math.floor(i / 10) % 10]}/${name}`, { ...(isSick ? UNHEALTHY : {}), turns, pods });
  }).flat();
}
