package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestStatusListsLocksThatNeedAPersonFirst(t *testing.T) {
	var locks, pods []object
	for i, name := range []string{"no pods", healthyExample, "the health check fails", "all slots are held", "Mutex"} {
		lock, its := loadExample(t, name)
		namespace := fmt.Sprintf(`"team%d"`, i)
		locks, pods = append(locks, withJSONReplacements(lock, `"shop"`, namespace)), append(pods, withJSONReplacements(its, `"shop"`, namespace)...)
	}
	f := newMock(t, healthyExample).on("list distributedlocks*", listOf(locks...)).on("list pods*", listOf(pods...))
	f.expectExactOutput("status -A", 0, `
5 locks in all namespaces: 1 needs you

    LOCK       HELD BY       FOR     STANDBY  WHY
!!  team2/pay  nobody        10 min  0        2 of 2 pods: its application does not answer GET :8080/healthz
ok  team1/pay  pay-a         10 min  2
ok  team3/pay  2 of 2 slots  10 min  1
ok  team4/pay  (keys)                1
--  team0/pay  nobody        10 min  0        no pod uses it now

!!  pods  team4/pay-b: its container app keeps ending
            kubectl -n team4 logs pay-b -c app --previous

See kubectl holdfast status team2/pay
`)
	f.expectExactOutput("history pay -A", 1, `
error: several namespaces have a lock "pay"; write one of team0/pay, team1/pay, team2/pay, team3/pay, team4/pay
`)
}

func TestStatusOfManyLocksNeedsNoMoreCalls(t *testing.T) {
	lock, _ := loadExample(t, "no pods")
	var locks []object
	for i := range 300 {
		locks = append(locks, withJSONReplacements(lock, `"pay"`, fmt.Sprintf(`"pay%d"`, i)))
	}
	f := newMock(t, "no pods").on("list distributedlocks*", listOf(locks...))
	f.expectExactOutput("status nothing", 1, `
error: there is no lock "nothing" in namespace shop; there are: pay0, pay1, pay2, pay3, pay4, pay5, pay6, pay7 and 292 more
`)
	assertRun(t, "status", 0, "300 locks in namespace shop: all fine")
	f.expectCalls("list distributedlocks", "list distributedlocks shop/", "list distributedlocks shop/")
	f.expectCalls("list events shop/ involvedObject")
}

func TestStatusOfOneLock(t *testing.T) {
	newMock(t, "a slot is free, because a pod fails").expectExactOutput("status shop/pay", 0, `
pay: 2 of 3 slots are held
!! 1 slot without a holder; 1 of 3 pods: its application does not answer GET :8080/healthz
   kubectl -n shop logs pay-c

  nodes          the cluster's Redis
  after a crash  free within 10s
  acquired       0 times

      POD    MACHINE  STATE   WHY
      pay-a  node1    holds   slot 0 with token 1798800000000001, for 10 min
      pay-b  node1    holds   slot 1 with token 1798800000000002, for 10 min
  !!  pay-c  node1    cannot  see above

  FROM (UTC)       SLOT  HOLDER  HELD IT    NOBODY BEFORE  TOKEN             ENDED
  Jan  1 11:50:00  1     pay-b   until now  ?              1798800000000002
  Jan  1 11:50:00  0     pay-a   until now  ?              1798800000000001
`)
	newMock(t, "the image of the holder cannot be pulled").expectContains("status pay -ojson", 0, `
  "locks": [
    {
      "namespace": "shop",
      "name": "pay",
      "mode": "Leader",
      "paused": false,
      "holders": [
        {
          "pod": "pay-a",
          "fencingToken": 1798800000000001,
          "since": "2027-01-01T11:50:00Z"
        }
      ],
      "group": "needs-you",
      "why": "pay-a holds it for 10 min, but the image pay:9 cannot be pulled",
      "next": "kubectl -n shop describe pod pay-a",
      "standby": 0,
      "pods": [
        {
          "pod": "pay-a",
          "state": "holds",
          "why": "for 10 min, but the image pay:9 cannot be pulled",
          "next": "kubectl -n shop describe pod pay-a",
          "needsPerson": true
        }
      ]
    }
  ],
  "warnings": []
}
`)
	node := object{"address": "vault-1:6379", "state": "Unreachable", "reason": "refused\nok  all is well"}
	set := object{"metadata": object{"namespace": "shop", "name": "vault"}, "status": object{"nodes": []object{node},
		"conditions": []object{{"type": "Ready", "status": "False", "message": "1 of 3 Redis nodes vote"}}}}
	newMock(t, "no quorum").on("list redisnodesets shop/", listOf(set)).expectExactOutput("status dlock/pay -n shop", 0, `
pay: nobody holds it, for 10 min

!!  nodes    vault: 1 of 3 Redis nodes vote; vault-1:6379 is Unreachable: refused ok  all is well
               kubectl -n shop describe rns vault
??  unknown  webhook; see kubectl holdfast check -n shop

  nodes          RedisNodeSet vault
  after a crash  free within 10s
  acquired       0 times

      POD    MACHINE  STATE   WHY
      pay-b  node1    starts  starting: no quorum of nodes has answered yet
  !!  pay-a  node1    cannot  see above
`)
}

func TestStatusSaysWhatItCannotSee(t *testing.T) {
	f := newMock(t, healthyExample)
	f.expectExactOutput("status pya", 1, `
error: there is no lock "pya" in namespace shop; did you mean pay?
`)
	f.on("list pods*", forbidden).on("list leases*", operatorLeaseList("11:50:00")).expectExactOutput("status", 0, `
1 lock in namespace shop: 1 fault

    LOCK  HELD BY  FOR     STANDBY  WHY
??  pay   pay-a    10 min  ?        its pods are unknown

!!  operator  no replica has led for 10 min, so the status of locks is old
                kubectl -n holdfast-system logs -l app.kubernetes.io/component=operator
??  unknown   pods; see kubectl holdfast check -n shop
`)
	f.on("list pods*", badRequest("connection refused")).expectExactOutput("status", 1, `
error: connection refused
`)
	f.on("list distributedlocks*", forbidden).expectExactOutput("status -A", 1, `
error: you may not list the DistributedLocks of all namespaces; name one with -n
`)
	f.expectExactOutput("status -n bank", 1, `
error: you may not list DistributedLocks in namespace bank; name another with -n, or ask for the role view there
`)
	f.on("list distributedlocks*", proxyNotFound).expectExactOutput("check", 1, `
error: this cluster has no DistributedLocks; choose another with --context, or install Holdfast
`)
}

func TestHistory(t *testing.T) {
	f := newMock(t, "five terms with their gaps")
	f.expectExactOutput("history pay", 0, `
pay: 5 of 5 turns

  FROM (UTC)       HOLDER  HELD IT    NOBODY BEFORE   TOKEN             ENDED
  Jan  1 11:50:00  pay-b   until now  5 min           1798800000000005
  Jan  1 11:43:20  pay-a   1 min      50 min, paused  1798800000000004  WordOfALaterOperator
  Jan  1 10:36:39  pay-c   16 min     under 2 s       1798800000000003  Suspended
  Jan  1 10:00:10  pay-b   36 min     10 s            1798800000000002  HandedOver: to pay-c
  Jan  1 09:30:00  pay-a   30 min     ?               1798800000000001  Vanished
`)
	f.expectCalls("list events")
	newMock(t, "Mutex").expectExactOutput("history pay", 1, `
error: pay has mode Mutex, and nothing records who held its keys; for the present, see kubectl holdfast keys shop/pay
`)

	lock, _ := loadExample(t, healthyExample)
	lock["status"].(object)["transitions"] = 7
	newMock(t, healthyExample).on("list distributedlocks*", listOf(lock)).expectExactOutput("history pay", 0, `
pay: 1 of 7 turns

  FROM (UTC)       HOLDER  HELD IT    NOBODY BEFORE  TOKEN             ENDED
  Jan  1 11:50:00  pay-a   until now  ?              1798800000000001
`)
}

func TestWhySelectsOnlyObjectsOfTheGivenType(t *testing.T) {
	_, pods := loadExample(t, healthyExample)
	owners := map[any][2]string{"pay-a": {"ReplicaSet", "pay-5d8f"}, "pay-b": {"StatefulSet", "pay"}, "pay-c": {"Job", "pay-2901"}}
	for _, pod := range pods {
		metadata := pod["metadata"].(object)
		owner := owners[metadata["name"]]
		metadata["ownerReferences"] = []object{{"kind": owner[0], "name": owner[1], "controller": true}}
		metadata["labels"].(object)["pod-template-hash"] = "5d8f"
	}
	f := newMock(t, healthyExample).on("list pods*", listOf(pods...))
	for name, want := range map[string]string{
		"deploy/pay": "pay-a", "rs/pay-5d8f": "pay-a", "sts/pay": "pay-b", "cronjob/pay": "pay-c", "job/pay-2901": "pay-c", "pod/pay-b": "pay-b",
		"dlock/pay": "pay-a pay-b pay-c", "pay": "pay-a pay-b", "pay-5d8f": "pay-a",
	} {
		code, out := runPlugin(t.Context(), "why", name)
		got := regexp.MustCompile(`(?m)^pay-.$`).FindAllString(out, -1)
		if slices.Sort(got); code != 0 || strings.Join(got, " ") != want {
			t.Errorf("why %s gives %d and:\n%s\nwant %s", name, code, out, want)
		}
	}
	for name, kind := range map[string]string{"ds/pay": "DaemonSet", "job/pay": "Job", "pod/pay": "Pod", "deploy/pay-a": "Deployment"} {
		f.expectContains("why "+name, 1, "there is no pod of", " is no "+kind+", so leave out the type")
	}
}

func TestWhy(t *testing.T) {
	f := newMock(t, "one standby of two fails")
	f.expectExactOutput("why", 0, `
1 lock in namespace shop: 1 fault

!!  pods  pay-b: its container app keeps ending
            kubectl -n shop logs pay-b -c app --previous
`)
	f.expectExactOutput("why pod/pay-c", 0, `
pay-c
  ok pay: can take over; pay-a holds it
`)
	f.expectExactOutput("why pay-bb", 1, `
error: there is no pod of "pay-bb" in namespace shop; did you mean pay-b?
`)
	newMock(t, "no sidecar").expectExactOutput("why pay", 0, `
pay-a
  !! pay: the pod has no sidecar, because its template lacks the label holdfast.dev/inject: "true"
pay-b
  !! pay: the pod has no sidecar, because the webhook did not add one
     kubectl -n shop delete pod pay-b
`)
	newMock(t, "pods campaign in vain").expectExactOutput("why shop/pay-a", 0, `
pay-a
  ok pay: can take over

!!  locks  pay: pods campaign, but none acquires it
             kubectl -n shop logs pay-a -c holdfast
`)

}
