package main

import "testing"

const shardedExample = "all shards have an owner"

func TestStatusOfShards(t *testing.T) {
	newMock(t, shardedExample).expectExactOutput("status", 0, `
1 lock in namespace shop: all fine

    LOCK  HELD BY                  FOR     STANDBY  WHY
ok  pay   6 of 6 shards on 2 pods  10 min  0
`)
	f := newMock(t, "pods want no more shards")
	f.expectExactOutput("status pay", 0, `
pay: 2 of 4 shards on 1 pod
!! shards 2-3 have no owner; the pods that ask send more=false, or their sidecars lack CPU; add pods, or raise the CPU limit
   kubectl -n shop describe dlock pay

  nodes             the cluster's Redis
  after a crash     free within 10s
  acquired          2 times
  without an owner  shards 2-3
  without a shard   pay-b

  POD    MACHINE  STATE  WHY
  pay-a  node-a   holds  shards 0-1
  pay-b  node-b   ready  takes part, and has no shard

  FROM (UTC)       SHARDS  HOLDER  HELD THEM  NOBODY BEFORE  ENDED
  Jan  1 11:50:00  0-1     pay-a   until now  ?
`)
	assertRun(t, "status pay -o json", 0, "\"of\": 4,\n        \"withoutOwner\": [\n          2,\n          3\n        ]")
	f.on("list pods*", forbidden)
	assertRun(t, "status pay", 0, "pay-a             shards 0-1\n")
}

func TestWhySpeaksOfAllShardsOnce(t *testing.T) {
	newMock(t, shardedExample).expectExactOutput("why pay", 0, `
pay-a
  ok pay: holds shards 0-2, 4
pay-b
  ok pay: holds shards 3, 5
lock pay
  ok all 6 shards have an owner, on 2 pods
`)
	newMock(t, shardedExample).expectExactOutput("why", 0, `
1 lock in namespace shop: all fine
`)
	newMock(t, "three owners of a shard crash").expectExactOutput("why", 0, `
1 lock in namespace shop: 1 fault

!!  locks  pay: shard 1 has lost an owner 3 times in 10 min, which points to a poison message
             kubectl holdfast history pay --shard 1 -n shop
`)
}

func TestHistoryJoinsShardsOrFollowsOne(t *testing.T) {
	f := newMock(t, "three owners of a shard crash")
	f.expectExactOutput("history pay", 0, `
pay: 6 of 6 turns

  FROM (UTC)       SHARDS  HOLDER  HELD THEM  NOBODY BEFORE  ENDED
  Jan  1 11:59:00  0-1     pay-a   until now  4 min
  Jan  1 11:57:00  1       pay-b   1 min      under 2 s      Vanished
  Jan  1 11:55:10  1       pay-a   1 min      10 s           Released
  Jan  1 11:53:00  0-1     pay-b   2 min      ?              Vanished
`)
	f.expectExactOutput("history pay --shard 0", 0, `
pay: the history has 2 turns of shard 0

  FROM (UTC)       HOLDER  HELD IT    NOBODY BEFORE  TOKEN             ENDED
  Jan  1 11:59:00  pay-a   until now  4 min          1798800000000100
  Jan  1 11:53:00  pay-b   2 min      ?              1798800000000001  Vanished
`)
	f.expectExactOutput("history pay --shard 2", 1, `
error: pay has no shard "2"; write a number from 0 to 1
`)
	newMock(t, healthyExample).expectExactOutput("history pay --shard 0", 1, `
error: pay has no shards; leave out --shard
`)
}

func TestShardsCannotBeSteered(t *testing.T) {
	f := newMock(t, shardedExample)
	f.expectExactOutput("hand-over pay pay-b", 1, `
error: pay has mode Shards, and its pods divide the shards themselves; to move the shards of a pod, delete that pod. See kubectl holdfast status shop/pay
`)
	f.expectExactOutput("keys pay", 1, `
error: pay has mode Shards, and so no keys; kubectl holdfast status shop/pay shows which pod has which shards
`)
	f.expectCalls("patch")
}

func TestShardsPause(t *testing.T) {
	done := observedLock(t, paused)
	f := newMock(t, shardedExample).on("patch*", done).on(rereadLock, done)
	f.expectExactOutput("pause pay", 0, `
pay is paused: no pod holds it or can take it. To end that, run kubectl holdfast resume shop/pay
`)
	f.expectCalls("patch", setSuspend)
}
