package main

import (
	"encoding/json"
	"maps"
	"testing"
)

// The examples are as the cluster dub sees them. Both clusters have a pod pay-a.
const (
	passive     = "held in another cluster, by a namesake"
	active      = "held in this cluster"
	pausedByFra = "another cluster pauses it"
	toDub       = "dub 2027-01-01T12:00:00.000Z"
	toFra       = "fra 2027-01-01T12:00:00.000Z"
)

func TestStatusShowsAllClusters(t *testing.T) {
	f := newMock(t, passive)
	f.expectExactOutput("status", 0, `
1 lock in namespace shop: all fine

    LOCK  HELD BY    IN CLUSTER  FOR     STANDBY  WHY
ok  pay   pay-a.fra  fra         10 min  3
`)
	f.expectExactOutput("status pay", 0, `
pay: pay-a.fra holds it in cluster fra, for 10 min

  nodes          RedisNodeSet eu
  after a crash  free within 10s
  token          1798800000000005
  acquired       0 times in this cluster

  CLUSTER         CANDIDATES  STATE
  fra             2           holds it
  dub (this one)  2           can take over

  POD    MACHINE  STATE  WHY
  pay-a  node1    ready  can take over
  pay-b  node1    ready  can take over

  FROM (UTC)       HOLDER     CLUSTER  HELD IT    NOBODY BEFORE  TOKEN             ENDED
  Jan  1 11:50:00  pay-a.fra  fra      until now  ?              1798800000000005
`)
	f.expectExactOutput("why pay-a", 0, `
pay-a
  ok pay: can take over; pay-a.fra holds it in cluster fra
`)
	assertRun(t, "history pay", 0, "pay: 1 turn, as cluster dub saw them")
	assertRun(t, "status -o json", 0, `"pod": "pay-a.fra",`)
	newMock(t, pausedByFra).expectExactOutput("why pay-a", 0, `
pay-a
  -- pay: the lock is paused

--  locks  pay: paused by cluster fra; resume it there
`)
	assertRun(t, "status pay", 0, "  fra             2           pauses it\n")
	newMock(t, "the other clusters are unknown")
	assertRun(t, "status pay", 0, "pay: no pod of this cluster holds it\n")
}

func TestWhatEndangersASharedLockIsNamed(t *testing.T) {
	const disagreement = "cluster fra reaches another server at redis.ams:6379"
	set := withJSONReplacements(nodeSetList(object{"type": "ClustersAgree", "status": "False", "message": disagreement}),
		`"holdfast-system"`, `"shop"`, `"cluster"`, `"eu"`, `"status":{`, `"spec":{"external":{"clusters":["fra","dub"]}},"status":{`)
	newMock(t, "a cluster has no candidate").on("list redisnodesets*", set)
	assertRun(t, "check", 1, "!!  nodes     eu: "+disagreement)
	assertRun(t, "check", 1, "!!  locks     pay: cluster fra has no candidate")
	assertRun(t, "check", 1, "--  nodes     eu: the node set is not durable")
	assertRun(t, "status pay", 0, "!!  nodes  eu: "+disagreement)
	assertRun(t, "why pay-a", 0, "!!  locks  pay: cluster fra has no candidate")

	sound := withJSONReplacements(set, `"False"`, `"True"`, `"clusters"`, `"durable":true,"clusters"`)
	newMock(t, passive).on("list redisnodesets*", sound)
	assertRun(t, "check", 0, "ok  nodes     all Redis nodes vote in shop/eu\nok  locks     1 in use")
	newMock(t, "not Ready: NodeSetNotNamed")
	assertRun(t, "check", 1, "!!  locks     pay: clusters share")
}

func TestCheckOfNodesThatOperatorsRun(t *testing.T) {
	set := withJSONReplacements(nodeSetList(object{"type": "LocalNodeReady", "status": "True", "message": "Redis node dub does not answer"}), `"status":{`,
		`"spec":{"storage":{},"external":{"clusters":["fra","dub"],"nodes":{"ams":{"run":true},"dub":{"run":true},"fra":{"run":true}},"tls":"Enabled"}},"status":{`)
	f := newMock(t, passive)
	f.on("list redisnodesets*", set)
	assertRun(t, "check", 0, "ok  nodes     all Redis nodes vote")
	for _, change := range [][]string{{`"ams":{"run":true}`, `"ams":{}`}, {`"storage":{}`, `"storage":null`}} {
		f.on("list redisnodesets*", withJSONReplacements(set, change...))
		assertRun(t, "check", 0, "the node set is not durable")
	}
	f.on("list redisnodesets*", withJSONReplacements(set, `"True","type":"LocalNodeReady"`, `"False","type":"LocalNodeReady"`))
	assertRun(t, "check", 1, ": Redis node dub does not answer")
}

func TestCheckFailsForARedisNodeThatIsOpenWithoutTLS(t *testing.T) {
	for external, isOpen := range map[string]bool{
		`{"nodes":{"dub":{"run":true}}}`:                           true,
		`{"nodes":{"dub":{"run":true}},"tls":"Off"}`:               true,
		`{"nodes":{"ams":{},"dub":{"run":true}},"tls":"Disabled"}`: true,
		`{"nodes":{"dub":{"run":true}},"tls":"On"}`:                false,
		`{"nodes":{"dub":{"run":true}},"tls":"Enabled"}`:           false,
		`{"nodes":{"dub":{"run":false}}}`:                          false,
	} {
		// The set's own field tls does not apply to these nodes.
		spec := `"spec":{"tls":"Enabled","external":` + external + `},"status":{`
		newMock(t, passive).on("list redisnodesets*", withJSONReplacements(nodeSetList(), `"status":{`, spec))
		if isOpen {
			assertRun(t, "check", 1, "are open to other networks without TLS")
		} else {
			assertRun(t, "check", 0, "ok  nodes     all Redis nodes vote")
		}
	}
}

// lockWithHandOverRequest returns a lock with a hand-over annotation, and with the operator's status for a request.
func lockWithHandOverRequest(t *testing.T, name, annotation, request, reason string) object {
	lock, _ := loadExample(t, name)
	status := lock["status"].(object)
	done := object{"type": "HandedOver", "status": "False", "reason": reason, "message": "the operator says " + reason}
	if reason == "HandedOver" {
		done["status"] = "True"
	}
	maps.Copy(status, object{"handOver": object{"request": request}, "conditions": append(status["conditions"].([]any), done)})
	lock["metadata"].(object)["annotations"] = object{"holdfast.dev/hand-over": annotation}
	return lock
}

func handOverAnnotationPatch(request string) string {
	value, _ := json.Marshal(request)
	return `patch distributedlocks shop/pay {"metadata":{"annotations":{"holdfast.dev/hand-over":` + string(value) + "}}}"
}

func TestHandOverToAClusterWaitsForTheAnswerToItsOwnRequest(t *testing.T) {
	f := newMock(t, passive).on("patch*", object{}).on("list pods*", forbidden).on(rereadLock,
		lockWithHandOverRequest(t, passive, toDub, "fra earlier", "HandedOver"), lockWithHandOverRequest(t, passive, toDub, toDub, "HandOverRequested"), lockWithHandOverRequest(t, active, toDub, toDub, "HandedOver"))
	f.expectExactOutput("hand-over pay --to-cluster dub", 0, `
pay-a.fra hands pay over to cluster dub. The holder keeps the lock until the validity that its application was given ends.
pay-a holds pay in cluster dub with token 1798800000000005, after 1 s.
`)
	f.expectCalls("patch", handOverAnnotationPatch(toDub))
}

func TestHandOverToAClusterFails(t *testing.T) {
	for want, answer := range map[string]object{
		"error: the operator says HandOverFailed\n":    lockWithHandOverRequest(t, passive, toDub, toDub, "HandOverFailed"),
		"error: the operator says UnknownCluster\n":    lockWithHandOverRequest(t, passive, toDub, toDub, "UnknownCluster"),
		"error: the operator says NotAcrossClusters\n": lockWithHandOverRequest(t, passive, toDub, toDub, "NotAcrossClusters"),
		"error: somebody has changed the annotation":   lockWithHandOverRequest(t, passive, "fra", "fra", "HandedOver"),
		"error: after 1s: the operator has not seen":   lockWithHandOverRequest(t, passive, toDub, "dub earlier", "HandOverFailed"),
		"error: after 1s: the operator says NoStandby\nThe hand-over may still happen. To withdraw the request, run " +
			"kubectl -n shop annotate dlock pay holdfast.dev/hand-over-\n": lockWithHandOverRequest(t, passive, toDub, toDub, "NoStandby"),
	} {
		newMock(t, passive).on("patch*", object{}).on(rereadLock, answer)
		assertRun(t, "hand-over pay --to-cluster dub --timeout 1s", 1, want)
	}
}

func TestHolderThatWouldRunOnIsNotMovedToAnotherCluster(t *testing.T) {
	_, pods := loadExample(t, active)
	pods = withJSONReplacements(pods, `"image":"v2"`, `"image":"v2","env":[{"name":"HOLDFAST_START","value":"WhenHeld"}]`)
	f := newMock(t, active).on("list pods*", listOf(pods...)).on("patch*", object{}).on(rereadLock, lockWithHandOverRequest(t, passive, toFra, toFra, "HandedOver"))
	assertRun(t, "hand-over pay --to-cluster fra", 1, "Delete the pod instead")
	f.expectCalls("patch")
}

func TestRefusalsAcrossClustersChangeNothing(t *testing.T) {
	for _, each := range []struct {
		example, line string
		code          int
		want          string
	}{
		{passive, "hand-over pay pay-a", 1, "To move it here, run kubectl holdfast hand-over shop/pay --to-cluster dub\n"},
		{"the namesake of a holder elsewhere has an old report", "hand-over pay", 1, "pay-a.fra holds pay in cluster fra, and this is cluster dub"},
		{passive, "hand-over pay --to-cluster fra", 0, "pay-a.fra holds pay in cluster fra already."},
		{passive, "hand-over pay --to-cluster dbu", 1, `pay has no cluster "dbu"; did you mean dub?`},
		{active, "hand-over pay pay-b.fra", 1, "run kubectl holdfast hand-over shop/pay --to-cluster fra"},
		{"only another cluster can take over", "hand-over pay", 1, "run kubectl holdfast hand-over shop/pay --to-cluster fra"},
		{"a cluster has no candidate", "hand-over pay --to-cluster fra", 1, "no pod of cluster fra can take pay over"},
		{"only another cluster has candidates", "hand-over pay --to-cluster fra", 1, "nobody holds pay"},
		{"the other clusters are unknown", "hand-over pay --to-cluster fra", 1, "does not read a quorum"},
		{"the other clusters are unknown", "resume pay", 1, "too few Redis nodes answer"},
		{healthyExample, "hand-over pay --to-cluster fra", 1, "no clusters share pay"},
		{pausedByFra, "hand-over pay --to-cluster dub", 1, "pay is paused by cluster fra"},
		{pausedByFra, "resume pay", 1, "pay is paused by cluster fra; with its context, run kubectl holdfast --context CONTEXT resume shop/pay"},
	} {
		f := newMock(t, each.example)
		assertRun(t, each.line, each.code, each.want)
		f.expectCalls("patch")
	}
}

func TestHandOverRecognizesAHolderInAnotherCluster(t *testing.T) {
	_, before := loadExample(t, active)
	lock, after := loadExample(t, passive)
	f := newMock(t, active).on("patch*", object{}).on(rereadLock, withJSONReplacements(lock, "1798800000000005", "1798800000000009"))
	f.on("list pods*", listOf(before...), listOf(after...)).expectExactOutput("hand-over pay", 0, `
pay-a hands pay over to pay-b. The holder keeps the lock until the validity that its application was given ends.
pay-a.fra holds pay with token 1798800000000009, after 0 s.
`)
	f.on("list pods*", listOf(before...), listOf(after...))
	assertRun(t, "hand-over pay pay-b", 1, "pay-b did not acquire the lock in time")
}

func TestPauseAndResumeActOnAllClusters(t *testing.T) {
	const both = "two clusters pause it"
	asked := withJSONReplacements(observedLock(t, passive), `"nodeSet":"eu"`, `"nodeSet":"eu","suspend":true`)
	newMock(t, passive).on("patch*", asked).on(rereadLock, asked, observedLock(t, both)).expectExactOutput("pause pay", 0, `
Clusters share pay, so this pauses it in all of them. Resume it in this one, dub.
Waiting for pay-a.fra to release pay.
pay is paused: no pod holds it or can take it. To end that, run kubectl holdfast resume shop/pay
`)
	f := newMock(t, both).on("patch*", object{})
	f.on(rereadLock, observedLock(t, pausedByFra)).expectExactOutput("resume pay", 1, `
Waiting for a pod of any cluster to acquire pay.
error: this cluster's pause is over, but pay is paused by cluster fra; with its context, run kubectl holdfast --context CONTEXT resume shop/pay
See kubectl holdfast status shop/pay
`)
	f.on(rereadLock, observedLock(t, "the other clusters are unknown"), observedLock(t, "only another cluster has candidates"), observedLock(t, passive)).expectExactOutput("resume pay", 0, `
Waiting for a pod of any cluster to acquire pay.
pay is resumed, and held by pay-a.fra after 1 s.
`)
}

func TestKeysSayInWhichClusterTheyAreHeld(t *testing.T) {
	lock, _ := loadExample(t, "Mutex with pods only in another cluster")
	_, pods := loadExample(t, "Mutex")
	held := func(cluster string) string {
		return `{"held":true,"holder":{"pod":"pay-a","cluster":"` + cluster + `","since":"2027-01-01T11:57:00Z"}}`
	}
	f := newMock(t, "Mutex").on("list distributedlocks*", listOf(lock)).on("list pods*", listOf(pods[0]))
	f.on("forward*", sidecarWithKey(t, "k", noLeases, `{"slots":[`+held("fra")+","+held("dub")+"]}")).expectExactOutput("key pay k", 0, `
k, slot 0: pay-a.fra holds it in cluster fra, for 3 min
k, slot 1: pay-a holds it in cluster dub (this one), for 3 min
Slots in use: 2 of 2
Waiting calls: 0
`+countingNote)
	f.expectContains("revoke pay k --token 7", 1, `nothing was revoked`, `with the --context of cluster "fra", and with --token 7`)
	f.on("forward*", fakeSidecar(t, "4040/v1/leases?lock=pay", 200, `{"leases":[]}`))
	assertRun(t, "keys pay", 0, "These are the keys of cluster dub.")
}
