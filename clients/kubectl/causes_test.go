package main

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A troubleScenario sets up a cluster with one problem, and returns the text that the plugin must print about it.
type troubleScenario struct {
	// needsPerson is false for a remark.
	needsPerson bool
	prepare     func(t *testing.T, reason string) string
}

func exampleScenario(needsPerson bool, name, words string) troubleScenario {
	return troubleScenario{needsPerson, func(t *testing.T, _ string) string { newMock(t, name); return words }}
}

func responseScenario(pattern string, response any, words string) troubleScenario {
	return troubleScenario{true, func(t *testing.T, _ string) string { newMock(t, healthyExample).on(pattern, response); return words }}
}

const operatorMessage = "what the operator says"

func condition(kind, status, reason string) object {
	return object{"type": kind, "status": status, "reason": reason, "message": operatorMessage}
}

func withConditions(lock object, conditions ...any) object {
	status := lock["status"].(object)
	status["conditions"] = append(conditions, status["conditions"].([]any)...)
	return listOf(lock)
}

func lockConditionScenario(needsPerson bool, name, status string, kinds ...string) troubleScenario {
	return troubleScenario{needsPerson, func(t *testing.T, reason string) string {
		lock, _ := loadExample(t, name)
		for _, kind := range kinds {
			withConditions(lock, condition(kind, status, reason))
		}
		newMock(t, name).on("list distributedlocks*", listOf(lock))
		return operatorMessage
	}}
}

func nodeSetConditionScenario(needsPerson bool, kind string) troubleScenario {
	return troubleScenario{needsPerson, func(t *testing.T, reason string) string {
		newMock(t, healthyExample).on("list redisnodesets*", nodeSetList(condition(kind, "False", reason)))
		return operatorMessage
	}}
}

func redisNodeScenario(reason string) troubleScenario {
	set := withJSONReplacements(nodeSetList(condition("AllNodesVoting", "False", "SomeDoNotVote")), `"status":{`, `"status":{"nodes":[{"state":"Unreachable","reason":"`+reason+`"}],`)
	return responseScenario("list redisnodesets*", set, reason)
}

func eventScenario(needsPerson bool, name, uid string) troubleScenario {
	return troubleScenario{needsPerson, func(t *testing.T, reason string) string {
		about := object{"namespace": "shop", "name": "pay", "uid": uid}
		newMock(t, name).on("list events*", listOf(object{"involvedObject": about, "reason": reason, "message": operatorMessage}))
		return operatorMessage
	}}
}

// withoutQuorum sets up a lost Redis quorum, which appears in the node set, the lock and each pod.
func withoutQuorum(t *testing.T, reason string) string {
	lock, _ := loadExample(t, "no quorum")
	set := withJSONReplacements(nodeSetList(condition("Ready", "False", reason), condition("AllNodesVoting", "False", "SomeDoNotVote")),
		"holdfast-system", "shop", `"cluster"`, `"vault"`, operatorMessage, "1 of 3 Redis nodes vote")
	newMock(t, "no quorum").on("list redisnodesets*", set).on("list distributedlocks*", listOf(lock, withJSONReplacements(lock, `"pay"`, `"mail"`)))
	return "1 of 3 Redis nodes"
}

// waitingSidecarScenario returns a scenario in which the sidecar of a lock's only pod has this state.
func waitingSidecarScenario(name, state, words string) troubleScenario {
	return troubleScenario{true, func(t *testing.T, _ string) string {
		_, pods := loadExample(t, "a port is in use")
		newMock(t, name).on("list pods*", listOf(withJSONReplacements(pods, "CrashLoopBackOff", state)...))
		return words
	}}
}

func refusedPods(t *testing.T, _ string) string {
	about := object{"apiVersion": "apps/v1", "kind": "StatefulSet", "namespace": "shop", "name": "pay"}
	event := object{"involvedObject": about, "reason": "FailedCreate", "message": "exceeded quota"}
	_, pods := loadExample(t, healthyExample)
	newMock(t, "no pods").on("list events*", listOf(event, event)).
		on("get statefulsets shop/pay", object{"kind": "StatefulSet", "metadata": about, "spec": object{"replicas": 1, "template": pods[0]}})
	return "exceeded quota"
}

// troubleScenarios maps the symptoms, headings and reasons of the troubleshooting page to their scenarios.
// Entries that share a scenario are separated by |.
var troubleScenarios = map[string]troubleScenario{
	"Pods or locks are refused.":                                {true, refusedPods},
	"check the webhook":                                         responseScenario("create*", badRequest(`failed calling webhook "inject.holdfast.dev"`), "does not give a new pod"),
	"A pod stays in `Init`.":                                    waitingSidecarScenario("no quorum", "PodInitializing", "1 of 3 Redis nodes vote"),
	"A Job's pod stays in `Init` after a crash of its sidecar.": waitingSidecarScenario("no pods", "CrashLoopBackOff", "a port of its sidecar is in use"),
	"`holdfast-wait` exits with code 2.":                        exampleScenario(true, "an init container keeps ending", "keeps ending"),
	"`Init:ImagePullBackOff`":                                   waitingSidecarScenario("no pods", "ImagePullBackOff", "cannot be pulled"),
	"`HOLDFAST_URL` is missing.":                                exampleScenario(true, "no sidecar", "lacks the label"),
	"Port 4040 or 4041 is in use.":                              exampleScenario(true, "a port is in use", "is in use"),
	`"this pod takes no lock"`:                                  exampleScenario(false, "a copy, and a pod that opts out", "it is a copy"),
	"has lost its label":                                        exampleScenario(true, "a pod has lost its label", "lost its label"),
	"Two pods seem to hold the lock.":                           exampleScenario(true, "two pods say that they hold", "by its own report"),
	"A liveness probe fails on port 4041.":                      exampleScenario(true, "the image of the holder cannot be pulled", "cannot be pulled"),
	"A node that is full|OOM":                                   redisNodeScenario("OOM command not allowed"),
	"A crash-looping Redis node|Unreachable":                    redisNodeScenario("Connection refused"),
	"MISCONF":                                                   redisNodeScenario("MISCONF Errors writing to the AOF file"),
	"Quarantined":                                               redisNodeScenario("it has restarted"),
	"The operator":                                              responseScenario("list deployments*", operatorDeploymentList(0), "0 of 2 replicas"),
	"names the leader":                                          responseScenario("list leases*", operatorLeaseList("11:50:00"), "no replica has led"),
	"NoQuorum|NodesStarting|Bootstrapping":                      {true, withoutQuorum},
	"NotHeld":                                                   exampleScenario(true, "the health check fails", "does not answer GET"),
	"ShardsWithoutOwner":                                        exampleScenario(true, "pods want no more shards", "have no owner"),
	"HolderWithoutWorker":                                       exampleScenario(true, "no pod has a worker", "no other pod takes over; read its log, then delete the pod"),
	"PodNotReporting":                                           exampleScenario(true, contradictedExample, "restart these pods"),
	"Superseded":                                                exampleScenario(true, "superseded", "another pod has taken the lock"),
	"Suspended":                                                 exampleScenario(false, paused, "paused for"),
	"cannot reach the API server":                               exampleScenario(true, "a sidecar does not report", "does not report"),

	"NodesUnreachable|NodeSetMissing|NodeSetStarting|LeaseTooLong|UnknownValue|NodeSetReplaced|ModeChanging|ShardCountChanging|ShardCountMissing|" +
		"ObjectRefused|NodeSetNotNamed|OtherNodesElsewhere|SharedSetDeleted|NotAcrossClusters": lockConditionScenario(true, healthyExample, "False", "Ready", "NodeSetReady"),

	"BetterPodSettling|MovingToBetterPod|BetterPodNotReady|BetterPodDidNotAcquire|HolderCannotMove|NoPodHasLabel": lockConditionScenario(false, rankedExample, "False", "Preferred"),
	"NotReached|OtherServer|OtherMaxLease|ClusterNameMissing|ClusterNameTaken":                                    nodeSetConditionScenario(true, "ClustersAgree"),

	"The lock's Service does not respond.|HolderNotReady": exampleScenario(true, "the holder is not ready", "it gets no traffic"),
	"ReadinessGateMissing":                                exampleScenario(true, "a pod lacks the gate", "restart their workload"),
	"HandOverDelayed":                                     lockConditionScenario(true, healthyExample, "True", "Degraded"),
	"HolderIdle|NoHealthyPod|TargetPortMissing":           lockConditionScenario(true, healthyExample, "True", "Degraded"),

	"HolderNotRunning|HolderNotRenewing":                lockConditionScenario(true, healthyExample, "True", "Degraded"),
	"Suspending|HandingOver|LeaseExpiring|PodKeepsLock": lockConditionScenario(true, "a pod still holds a lock that should pause", "False", "Suspended"),
	"NoStandby": lockConditionScenario(true, active, "False", "StandbyReady"),
	"HandOverRequested|HandOverFailed|UnknownCluster":         lockConditionScenario(false, active, "False", "HandedOver"),
	"SomeDoNotVote|SeveralServers|Replaced|InUse|Replication": nodeSetConditionScenario(true, "AllNodesVoting"),
	"MajorityOnOneMachine":                                    nodeSetConditionScenario(true, "NodesSpread"),
	"SharedMachine|SingleMachine|NotScheduled":                nodeSetConditionScenario(false, "NodesSpread"),
	"Replacing|ChangingPassword":                              nodeSetConditionScenario(false, "UpToDate"),
	"Copying|SourceUnreachable|NotPermitted":                  nodeSetConditionScenario(false, "KeptKeysCopied"),
	"NodeFull|CopyFailed":                                     nodeSetConditionScenario(true, "KeptKeysCopied"),
	"NodesFull|TooManyConnections|TooManyPods":                nodeSetConditionScenario(true, "CapacitySufficient"),
	"NodeSilent|CredentialsUnusable":                          nodeSetConditionScenario(true, "LocalNodeReady"),
	"SuspensionBroken":                                        eventScenario(false, paused, "u1"),
	"AuthorityExpiring":                                       eventScenario(false, healthyExample, ""),
	"ConfigurationRefused":                                    nodeSetConditionScenario(true, "Configured"),
	"KeyStuck":                                                exampleScenario(true, "a key is stuck", "on a key with all 2 slots in use, held by pay-a"),
	"SidecarsBehind":                                          exampleScenario(false, "a changed setting is on its way", "has not reached the sidecars of pay-a"),
}

// entriesWithoutScenario are the other entries of the page: normal states, the ends of past terms, and what no object of the cluster shows.
const entriesWithoutScenario = "HeldInAnotherCluster|NoHolder|Held|HeldPerKey|Campaigning|OnDemand|Applied|LeftToSidecars|" +
	"HandedOver|PodDeleted|Unhealthy|LostQuorum|Vanished|Released|Unknown|Requests go to a proxy.|Symptoms|Events|" +
	`"missing value for HOLDFAST_MAY_START"|Redis logs "Error accepting a client connection" twelve times a minute.`

func TestStatusWhyAndCheckNameEachCauseOnce(t *testing.T) {
	for names, each := range troubleScenarios {
		for name := range strings.SplitSeq(names, "|") {
			words := each.prepare(t, name)
			for _, line := range []string{"status", "status pay", "why", "why pay", "check"} {
				code, out := runPlugin(t.Context(), strings.Fields(line)...)
				if strings.Count(out, words) != 1 || strings.Contains(out, "!!") != each.needsPerson || (code == 1) != (each.needsPerson && line == "check") {
					t.Errorf("%s: %s gives %d, and should say %q once:\n%s", name, line, code, words, out)
				}
			}
		}
	}
}

func TestEachCauseOfTheManualHasACase(t *testing.T) {
	known := strings.Split(entriesWithoutScenario+"|"+strings.Join(slices.Collect(maps.Keys(troubleScenarios)), "|"), "|")
	var entries []string
	table, reason := "", regexp.MustCompile("`([A-Z]\\w+)`")
	page, _, _ := strings.Cut(string(must(os.ReadFile("../../docs/runbook.md"))), "\n## Alerts\n")
	for line := range strings.SplitSeq(page, "\n") {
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
			f.on("list redisnodesets*", listOf(each.NodeSet))
		}
		code, check := runPlugin(t.Context(), "check")
		for _, command := range []string{"status", "why"} {
			_, out := runPlugin(t.Context(), command)
			if strings.Contains(out, "!!") != (code == 1) || strings.Contains(out, "all fine") != strings.Contains(check, "Everything is in order") {
				t.Errorf("%s: %s says\n%s\nand check\n%s", each.Name, command, out, check)
			}
		}
	}
}
