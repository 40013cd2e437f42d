package main

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A cause prepares a cluster, and returns the words that name what is wrong with it.
type cause struct {
	// needsPerson is false for a remark.
	needsPerson bool
	prepare     func(t *testing.T, reason string) string
}

func fromExample(needsPerson bool, name, words string) cause {
	return cause{needsPerson, func(t *testing.T, _ string) string { newMock(t, name); return words }}
}

func fromResponse(pattern string, response any, words string) cause {
	return cause{true, func(t *testing.T, _ string) string { newMock(t, healthy).on(pattern, response); return words }}
}

const said = "what the operator says"

func condition(kind, status, reason string) object {
	return object{"type": kind, "status": status, "reason": reason, "message": said}
}

func withConditions(lock object, conditions ...any) object {
	status := lock["status"].(object)
	status["conditions"] = append(conditions, status["conditions"].([]any)...)
	return items(lock)
}

func ofLock(needsPerson bool, name, status string, kinds ...string) cause {
	return cause{needsPerson, func(t *testing.T, reason string) string {
		lock, _ := example(t, name)
		for _, kind := range kinds {
			withConditions(lock, condition(kind, status, reason))
		}
		newMock(t, name).on("list distributedlocks*", items(lock))
		return said
	}}
}

func ofSet(needsPerson bool, kind string) cause {
	return cause{needsPerson, func(t *testing.T, reason string) string {
		newMock(t, healthy).on("list redisnodesets*", nodeSet(condition(kind, "False", reason)))
		return said
	}}
}

func ofNode(reason string) cause {
	set := edited(nodeSet(condition("AllNodesVoting", "False", "SomeDoNotVote")), `"status":{`, `"status":{"nodes":[{"state":"Unreachable","reason":"`+reason+`"}],`)
	return fromResponse("list redisnodesets*", set, reason)
}

func ofEvent(needsPerson bool, name, uid string) cause {
	return cause{needsPerson, func(t *testing.T, reason string) string {
		about := object{"namespace": "shop", "name": "pay", "uid": uid}
		newMock(t, name).on("list events*", items(object{"involvedObject": about, "reason": reason, "message": "pay-a " + said}))
		return said
	}}
}

// withoutQuorum shows in the set, in the lock and in each pod.
func withoutQuorum(t *testing.T, reason string) string {
	lock, _ := example(t, "no quorum")
	set := edited(nodeSet(condition("Ready", "False", reason), condition("AllNodesVoting", "False", "SomeDoNotVote")),
		"holdfast-system", "shop", `"cluster"`, `"vault"`, said, "1 of 3 Redis nodes vote")
	newMock(t, "no quorum").on("list redisnodesets*", set).on("list distributedlocks*", items(lock, edited(lock, `"pay"`, `"mail"`)))
	return "1 of 3 Redis nodes"
}

// sidecarWaits gives the only pod of a lock this state.
func sidecarWaits(name, state, words string) cause {
	return cause{true, func(t *testing.T, _ string) string {
		_, pods := example(t, "a port is in use")
		newMock(t, name).on("list pods*", items(edited(pods, "CrashLoopBackOff", state)...))
		return words
	}}
}

func refusedPods(t *testing.T, _ string) string {
	about := object{"apiVersion": "apps/v1", "kind": "StatefulSet", "namespace": "shop", "name": "pay"}
	event := object{"involvedObject": about, "reason": "FailedCreate", "message": "exceeded quota"}
	_, pods := example(t, healthy)
	newMock(t, "no pods").on("list events*", items(event, event)).
		on("get statefulsets shop/pay", object{"kind": "StatefulSet", "metadata": about, "spec": object{"replicas": 1, "template": pods[0]}})
	return "exceeded quota"
}

// causes has the symptoms, headings and reasons of the troubleshooting page, with | between those of a kind.
var causes = map[string]cause{
	"Pods or locks are refused.": {true, refusedPods},
	"check the webhook":          fromResponse("create*", failure(`failed calling webhook "inject.holdfast.dev"`), "does not give a new pod"),
	"A pod stays in `Init`.":     sidecarWaits("no quorum", "PodInitializing", "1 of 3 Redis nodes vote"),
	"A Job's pod stays in `Init` after a crash of its sidecar.": sidecarWaits("no pods", "CrashLoopBackOff", "a port of its sidecar is in use"),
	"`holdfast-wait` exits with code 2.":                        fromExample(true, "an init container keeps ending", "keeps ending"),
	"`Init:ImagePullBackOff`":                                   sidecarWaits("no pods", "ImagePullBackOff", "cannot be pulled"),
	"`HOLDFAST_URL` is missing.":                                fromExample(true, "no sidecar", "lacks the label"),
	"Port 4040 or 4041 is in use.":                              fromExample(true, "a port is in use", "is in use"),
	`"this pod takes no lock"`:                                  fromExample(false, "a copy, and a pod that opts out", "it is a copy"),
	"has lost its label":                                        fromExample(true, "a pod has lost its label", "lost its label"),
	"Two pods seem to hold the lock.":                           fromExample(true, "two pods say that they hold", "by its own report"),
	"A liveness probe fails on port 4041.":                      fromExample(true, "the image of the holder cannot be pulled", "cannot be pulled"),
	"A node that is full|OOM":                                   ofNode("OOM command not allowed"),
	"A crash-looping Redis node|Unreachable":                    ofNode("Connection refused"),
	"MISCONF":                                                   ofNode("MISCONF Errors writing to the AOF file"),
	"Quarantined":                                               ofNode("it has restarted"),
	"The operator":                                              fromResponse("list deployments*", operator(0), "0 of 2 replicas"),
	"names the leader":                                          fromResponse("list leases*", lease("11:50:00"), "no replica has led"),
	"NoQuorum|NodesStarting|Bootstrapping":                      {true, withoutQuorum},
	"NotHeld":                                                   fromExample(true, "the health check fails", "does not answer GET"),
	"ShardsWithoutOwner":                                        fromExample(true, "pods want no more shards", "have no owner"),
	"HolderWithoutWorker":                                       fromExample(true, "no pod has a worker", "no other pod takes over; read its log, then delete the pod"),
	"PodNotReporting":                                           fromExample(true, contradicted, "restart these pods"),
	"Superseded":                                                fromExample(true, "superseded", "another pod has taken the lock"),
	"Suspended":                                                 fromExample(false, paused, "paused for"),
	"cannot reach the API server":                               fromExample(true, "a sidecar does not report", "does not report"),

	"NodesUnreachable|NodeSetMissing|NodeSetStarting|LeaseTooLong|UnknownValue|NodeSetReplaced|ModeChanging|ShardCountChanging|ShardCountMissing|" +
		"ObjectRefused|NodeSetNotNamed|OtherNodesElsewhere|SharedSetDeleted|NotAcrossClusters": ofLock(true, healthy, "False", "Ready", "NodeSetReady"),

	"BetterPodSettling|MovingToBetterPod|BetterPodNotReady|BetterPodDidNotAcquire|HolderCannotMove|NoPodHasLabel": ofLock(false, ranked, "False", "Preferred"),
	"NotReached|OtherServer|OtherMaxLease|ClusterNameMissing|ClusterNameTaken":                                    ofSet(true, "ClustersAgree"),

	"The lock's Service does not respond.|HolderNotReady": fromExample(true, "the holder is not ready", "it gets no traffic"),
	"ReadinessGateMissing":                                fromExample(true, "a pod lacks the gate", "restart their workload"),
	"HolderIdle|NoHealthyPod|TargetPortMissing":           ofLock(true, healthy, "True", "Degraded"),

	"RunsWithoutLock|HolderNotRunning":                  ofLock(true, healthy, "True", "Degraded"),
	"Suspending|HandingOver|LeaseExpiring|PodKeepsLock": ofLock(true, "a pod still holds a lock that should pause", "False", "Suspended"),
	"NoStandby": ofLock(true, active, "False", "StandbyReady"),
	"HandOverRequested|HandOverFailed|UnknownCluster":         ofLock(false, active, "False", "HandedOver"),
	"SomeDoNotVote|SeveralServers|Replaced|InUse|Replication": ofSet(true, "AllNodesVoting"),
	"MajorityOnOneMachine":                                    ofSet(true, "NodesSpread"),
	"SharedMachine|SingleMachine|NotScheduled":                ofSet(false, "NodesSpread"),
	"Replacing|ChangingPassword":                              ofSet(false, "UpToDate"),
	"NodesFull|TooManyConnections|TooManyPods":                ofSet(true, "CapacitySufficient"),
	"NodeSilent|CredentialsUnusable":                          ofSet(true, "LocalNodeReady"),
	"RolloutBlocked":                                          ofEvent(true, healthy, "u1"),
	"SuspensionBroken":                                        ofEvent(false, paused, "u1"),
	"AuthorityExpiring":                                       ofEvent(false, healthy, ""),
	"ConfigurationRefused":                                    ofSet(true, "Configured"),
}

// noCauses are the other entries of the page: normal states, the ends of past terms, and what no object of the cluster shows.
const noCauses = "HeldInAnotherCluster|NoHolder|Held|Campaigning|LeftToSidecars|" +
	"HandedOver|PodDeleted|Unhealthy|LostQuorum|Vanished|Released|Unknown|Requests go to a proxy.|Symptoms|Events|" +
	`"missing value for HOLDFAST_MAY_START"`

func TestStatusWhyAndCheckNameEachCauseOnce(t *testing.T) {
	for names, each := range causes {
		for name := range strings.SplitSeq(names, "|") {
			words := each.prepare(t, name)
			for _, line := range []string{"status", "status pay", "why", "why pay", "check"} {
				code, out := execute(t.Context(), strings.Fields(line)...)
				if strings.Count(out, words) != 1 || strings.Contains(out, "!!") != each.needsPerson || (code == 1) != (each.needsPerson && line == "check") {
					t.Errorf("%s: %s gives %d, and should say %q once:\n%s", name, line, code, words, out)
				}
			}
		}
	}
}

func TestEachCauseOfTheManualHasACase(t *testing.T) {
	known := strings.Split(noCauses+"|"+strings.Join(slices.Collect(maps.Keys(causes)), "|"), "|")
	var entries []string
	table, reason := "", regexp.MustCompile("`([A-Z]\\w+)`")
	for line := range strings.SplitSeq(string(must(os.ReadFile("../../docs/troubleshooting.md"))), "\n") {
		cells := strings.Split(strings.Trim(line, "| "), " | ")
		switch heading, isHeading := strings.CutPrefix(line, "## "); {
		case isHeading && !strings.HasPrefix(heading, "Conditions"):
			entries = append(entries, heading)
		case line == "" || table == "":
			table = cells[0]
		case len(cells) == 1:
		case table == "symptom":
			entries = append(entries, cells[0])
		case table == "reason" || table == "condition":
			for _, found := range reason.FindAllStringSubmatch(cells[map[string]int{"condition": 2}[table]], -1) {
				entries = append(entries, found[1])
			}
		}
	}
	if len(entries) < 80 {
		t.Errorf("the page seems to have only %d entries", len(entries))
	}
	for _, entry := range entries {
		if !slices.Contains(known, entry) {
			t.Errorf("add %q to causes", entry)
		}
	}
}

func TestAllThreeAgreeOnEachExample(t *testing.T) {
	for _, each := range examples() {
		if f := newMock(t, each.Name); each.NodeSet != nil {
			f.on("list redisnodesets*", items(each.NodeSet))
		}
		code, check := execute(t.Context(), "check")
		for _, command := range []string{"status", "why"} {
			_, out := execute(t.Context(), command)
			if strings.Contains(out, "!!") != (code == 1) || strings.Contains(out, "all fine") != strings.Contains(check, "Everything is in order") {
				t.Errorf("%s: %s says\n%s\nand check\n%s", each.Name, command, out, check)
			}
		}
	}
}
