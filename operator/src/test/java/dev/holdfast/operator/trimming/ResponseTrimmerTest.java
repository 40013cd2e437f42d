package dev.holdfast.operator.trimming;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.crds.DistributedLockStatus.ClusterShare;
import dev.holdfast.crds.DistributedLockStatus.Successor;
import dev.holdfast.operator.api.SecretView;
import dev.holdfast.operator.api.TrimAnnotations;
import dev.holdfast.operator.api.UnknownValues;
import java.io.IOException;
import java.net.URI;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Whatever users write into an object, the operator keeps little of it, and keeps what it decides by. */
class ResponseTrimmerTest {

    private static final ObjectMapper JSON = new ObjectMapper();
    private static final String LONG = "x".repeat(200_000);
    private static final int MANY = 3000;

    /** An object of each kind, with every field that the operator reads. The API server may add others anywhere. */
    private static final Map<String, String> OURS = Map.ofEntries(
            Map.entry("distributedlocks", """
                    {"metadata":{"name":"a","uid":"1","generation":2},
                     "spec":{"mode":"Leader","nodeSet":"s","holders":2,
                      "exposure":{"service":{"ports":[{"port":80,"targetPort":"web"}]}}},
                     "status":{"conditions":[{"type":"Ready","reason":"NodeSetReplaced","message":"m"}],
                      "holders":[{"pod":"p","fencingToken":9007199254740993}],"candidates":1,"degradedPods":["p"]}}"""),
            Map.entry("redisnodesets", """
                    {"metadata":{"name":"s","annotations":{"holdfast.dev/rotate-credentials":"1"}},
                     "spec":{"scheduling":{"nodeSelector":{"a":"b"},"tolerations":[{"key":"k"}]}},
                     "status":{"conditions":[{"type":"Bootstrapped","status":"True"}],"nodes":[{"reason":"r"}]}}"""),
            Map.entry("pods", """
                    {"metadata":{"name":"p","labels":{"holder.holdfast.dev/a":"true","controller-revision-hash":"h"},
                      "annotations":{"holdfast.dev/locks":"a","holdfast.dev/node-sets":"a=s","resign.holdfast.dev/a":"1 q"},
                      "ownerReferences":[{"kind":"ReplicaSet","name":"r","uid":"2","controller":true}]},
                     "spec":{"nodeName":"n","serviceAccountName":"s","readinessGates":[{"conditionType":"holdfast.dev/a"}],
                      "schedulingGates":[{"name":"queue"}],
                      "containers":[{"ports":[{"name":"web","containerPort":80}]}]},
                     "status":{"phase":"Running","podIP":"10.0.0.1",
                      "conditions":[{"type":"holdfast.dev/a","status":"True","reason":"Held","message":"holds"}],
                      "containerStatuses":[{"name":"app","restartCount":2,"state":{"waiting":{"reason":"CrashLoopBackOff"}}}],
                      "initContainerStatuses":[{"name":"holdfast","containerID":"c","started":true,
                       "state":{"running":{"startedAt":"t"}},"lastState":{"terminated":{"finishedAt":"t"}}}]}}"""),
            Map.entry(
                    "secrets",
                    "{" + metadata("holdfast-s-credentials", "RedisNodeSet", "s")
                            + "},\"type\":\"Opaque\",\"data\":{\"password\":\"cA==\"}}"),
            Map.entry("services", applied("pay", "DistributedLock", "a", "\"spec\":{\"ports\":[{\"port\":80}]}")),
            Map.entry(
                    "endpointslices",
                    applied(
                            "pay-holder",
                            "DistributedLock",
                            "a",
                            "\"addressType\":\"IPv4\",\"endpoints\":[{\"addresses\":[\"10.0.0.1\"]}]")),
            Map.entry(
                    "rolebindings",
                    applied("holdfast-a-lock", "DistributedLock", "a", "\"subjects\":[{\"name\":\"app\"}]")),
            Map.entry("statefulsets", applied("holdfast-s-0", "RedisNodeSet", "s", """
                    "spec":{"template":{"spec":{"containers":[{"name":"redis"}],"affinity":{"podAntiAffinity":{}},
                      "topologySpreadConstraints":[{"whenUnsatisfiable":"DoNotSchedule"}]}},
                     "volumeClaimTemplates":[{"spec":{"resources":{"requests":{"storage":"1Gi"}}}}]},
                    "status":{"readyReplicas":1}""")),
            Map.entry(
                    "networkpolicies",
                    applied("holdfast-s", "RedisNodeSet", "s", "\"spec\":{\"ingress\":[{\"from\":[{}]}]}")),
            Map.entry(
                    "poddisruptionbudgets",
                    applied(
                            "holdfast-s",
                            "RedisNodeSet",
                            "s",
                            "\"spec\":{\"maxUnavailable\":1},\"status\":{\"disruptionsAllowed\":1}")),
            Map.entry("events", """
                    {"metadata":{"name":"e"},"reason":"FailedCreate","message":"quota","lastTimestamp":"2026-01-01T00:00:00Z"}"""),
            Map.entry("limitranges", """
                    {"metadata":{"name":"l"},"spec":{"limits":[{"type":"Container","min":{"cpu":"1m"},
                     "max":{"memory":"1Gi"},"default":{"cpu":"1"},"maxLimitRequestRatio":{"cpu":"4"}}]}}"""),
            Map.entry("replicasets", """
                    {"metadata":{"name":"r","annotations":{"deployment.kubernetes.io/revision":"2"},
                     "ownerReferences":[{"uid":"3","controller":true}]}}"""),
            Map.entry("daemonsets", """
                    {"metadata":{"name":"d"},"status":{"currentNumberScheduled":0,"desiredNumberScheduled":1}}"""),
            Map.entry("jobs", """
                    {"metadata":{"name":"j"},"spec":{"template":{"metadata":{"annotations":{"holdfast.dev/locks":"a"}}}},
                     "status":{"active":1,"conditions":[{"status":"True"}]}}"""),
            Map.entry("persistentvolumeclaims", """
                    {"metadata":{"name":"c","labels":{"velero.io/exclude-from-backup":"true"}},"spec":{"volumeName":"v"}}"""));

    /** Without its closing brace. */
    private static String metadata(String name, String kind, String owner) {
        return """
                "metadata":{"name":"%s","labels":{"app.kubernetes.io/component":"holder"},"annotations":{},
                 "ownerReferences":[{"apiVersion":"holdfast.dev/v1alpha1","kind":"%s","name":"%s","uid":"1"}]""".formatted(name, kind, owner);
    }

    private static String applied(String name, String kind, String owner, String content) {
        return "{" + metadata(name, kind, owner) + """
                ,"managedFields":[{"manager":"redisnodeset","operation":"Apply","fieldsV1":{"f:spec":{}}}]},""" + content + "}";
    }

    static Set<String> kinds() {
        return OURS.keySet();
    }

    private static String ours(String kind) {
        return Objects.requireNonNull(OURS.get(kind));
    }

    private static ResponseTrimmer trimmer(String method, String path) {
        return ResponseTrimmer.forRequest(method, URI.create("https://server/api/v1/namespaces/a/" + path))
                .orElseThrow();
    }

    private static JsonNode trim(String kind, Object json) throws IOException {
        return JSON.readTree(trimmer("PUT", kind + "/a").read(json.toString()));
    }

    private static JsonNode listed(String kind, String json) throws IOException {
        return JSON.readTree(trimmer("GET", kind).read("{\"items\":[" + json + "]}"))
                .path("items");
    }

    @ParameterizedTest
    @MethodSource("kinds")
    void whatTheOperatorReadsIsKept(String kind) throws IOException {
        assertThat(listed(kind, ours(kind))).containsExactly(JSON.readTree(ours(kind)));
    }

    /** No rule lists the successors, so they use up the size budget as they do in the last release's operator. */
    @Test
    void theLongestListOfSuccessorsLeavesRoomForTheOtherFieldsOfTheStatus() throws IOException {
        String pod = "p".repeat(253);
        ObjectNode status =
                JSON.createObjectNode().put("candidates", 99).put("heldBy", pod).put("observedGeneration", 1);
        status.set("clusters", JSON.valueToTree(Collections.nCopies(9, new ClusterShare("c".repeat(63), 99, true))));
        status.set(
                "successors",
                JSON.valueToTree(Collections.nCopies(
                        DistributedLockStatus.MAX_SUCCESSORS, new Successor(pod, 10, pod, "PREFERENCE"))));
        status.put("transitions", 7);

        assertThat(trim("distributedlocks", JSON.createObjectNode().set("status", status))
                        .path("status"))
                .isEqualTo(status);
    }

    @ParameterizedTest
    @MethodSource("kinds")
    void noPartOfAnObjectCanBeLarge(String kind) throws IOException {
        List<String> places = new ArrayList<>();
        collect("", JSON.readTree(ours(kind)), places);
        for (String place : places) {
            JsonNode object = JSON.readTree(ours(kind));
            switch (object.at(place)) {
                case ObjectNode fields -> {
                    fields.put("holdfast.dev/long", LONG).put(LONG, "");
                    IntStream.range(0, MANY).forEach(i -> fields.put("holdfast.dev/" + i, "y".repeat(20)));
                }
                case ArrayNode list -> IntStream.range(0, MANY).forEach(_ -> list.add(list.get(0)));
                default -> {
                    int slash = place.lastIndexOf('/');
                    JsonNode parent = object.at(place.substring(0, slash));
                    if (parent instanceof ObjectNode fields) {
                        fields.put(place.substring(slash + 1).replace("~1", "/"), LONG);
                    } else {
                        ((ArrayNode) parent).add(LONG);
                    }
                }
            }

            assertThat(trim(kind, object).toString().length()).as(place).isLessThan(50_000);
        }
    }

    private static void collect(String place, JsonNode node, List<String> places) {
        places.add(place);
        node.forEachEntry((name, field) -> collect(place + '/' + name.replace("/", "~1"), field, places));
        if (node.isArray()) {
            collect(place + "/0", node.get(0), places);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"configmaps", "secrets"})
    void ofAnApplicationsVariablesOnlyTheStartOfThoseForProxiesIsKept(String kind) throws IOException {
        String json = """
                {"data":{"password":"%1$s","http_proxy":"%1$s","NO_PROXY":"%1$s"},"binaryData":{"a":"%1$s"}}""".formatted(LONG);

        JsonNode kept = JSON.readTree(trimmer("GET", kind + "/a?" + ProxyVariableSource.QUERY_PARAMETER)
                .read(json));

        assertThat(kept)
                .isEqualTo(JSON.valueToTree(
                        Map.of("data", Map.of("http_proxy", "xxxx", "NO_PROXY", "x".repeat(8 << 10)))));
    }

    /** Jackson refuses a depth above 1,000, and with it the whole list. */
    @Test
    void deepJsonIsCut() throws IOException {
        String deep = "{\"f:a\":".repeat(5000) + "{}" + "}".repeat(5000);

        JsonNode read = listed("services", ours("services").replace("{\"f:spec\":{}}", deep));

        assertThat(read.at("/0/metadata/annotations").has(TrimAnnotations.TRUNCATED))
                .isTrue();
        assertThat(read.at("/0/spec/ports/0/port").asInt()).isEqualTo(80);
    }

    /** Otherwise the operator would apply a StatefulSet with {@code podLabels} in each reconciliation. */
    @Test
    void aStatefulSetKeepsTheLabelsThatUsersChoose() throws IOException {
        String labeled = ours("statefulsets").replace("\"labels\":{", "\"labels\":{\"team\":\"a\",");

        assertThat(trim("statefulsets", labeled)).isEqualTo(JSON.readTree(labeled));
    }

    @Test
    void whatOthersManageTakesNoRoom() throws IOException {
        String inflated = ours("services")
                .replace("\"annotations\":{}", "\"annotations\":{\"note\":\"" + LONG + "\"},\"finalizers\":[\"a/b\"]")
                .replace("\"ownerReferences\":[", "\"ownerReferences\":[{\"kind\":\"Pod\",\"name\":\"" + LONG + "\"},")
                .replace(
                        "\"managedFields\":[", "\"managedFields\":[{\"manager\":\"a\",\"fieldsV1\":\"" + LONG + "\"},");

        assertThat(trim("services", inflated)).isEqualTo(JSON.readTree(ours("services")));
    }

    @Test
    void otherValuesNeverDisplaceAPasswordOrTheNodeSetsOfAPod() throws IOException {
        String many = IntStream.range(0, MANY)
                .mapToObj("\"holdfast.dev/%d\":\"\","::formatted)
                .collect(Collectors.joining());

        JsonNode secret = trim("secrets", ours("secrets").replace("\"data\":{", "\"data\":{" + many));
        JsonNode pod = trim("pods", ours("pods").replace("\"annotations\":{", "\"annotations\":{" + many));

        assertThat(secret.at("/data/password").asText()).isEqualTo("cA==");
        assertThat(pod.at("/metadata/annotations/holdfast.dev~1node-sets").asText())
                .isEqualTo("a=s");
    }

    @Test
    void aPodKeeps64LabelsAndTheyDisplaceNothingOfHoldfast() throws IOException {
        String labels = IntStream.range(0, MANY)
                .mapToObj("\"a.example/%d\":\"x\","::formatted)
                .collect(Collectors.joining());
        String shards = "64" + " 63:1798013795033411:1798013795".repeat(64);

        JsonNode pod = trim(
                "pods",
                ours("pods")
                        .replace("\"labels\":{", "\"labels\":{" + labels)
                        .replace(
                                "\"annotations\":{", "\"annotations\":{\"shards.holdfast.dev/a\":\"" + shards + "\","));

        assertThat(pod.at("/metadata/labels").size()).isEqualTo(64 + 2);
        assertThat(pod.at("/metadata/labels/a.example~163").asText()).isEqualTo("x");
        assertThat(pod.at("/metadata/labels/holder.holdfast.dev~1a").asText()).isEqualTo("true");
        assertThat(pod.at("/metadata/annotations/shards.holdfast.dev~1a").asText())
                .isEqualTo(shards);
    }

    @Test
    void ofACordonedMachineOnlyTheNameIsKept() {
        String nodes = "https://server/api/v1/nodes?";
        String event = "{\"type\":\"ADDED\",\"object\":{\"metadata\":{\"name\":\"n\"}";

        assertThat(ResponseTrimmer.forRequest(
                                "GET", URI.create(nodes + "fieldSelector=spec.unschedulable%3Dtrue&watch=true"))
                        .orElseThrow()
                        .read(event + ",\"spec\":{\"taints\":[]}}}"))
                .isEqualTo(event + "}}\n");
        assertThat(ResponseTrimmer.forRequest("GET", URI.create(nodes + "limit=50")))
                .isEmpty();
    }

    @Test
    void aListOfNamedObjectsKeepsNoOthers() throws IOException {
        String list =
                "{\"items\":[{\"metadata\":{\"name\":\"a\"}},{\"metadata\":{\"name\":\"ab\"}},{\"metadata\":{\"name\":\"c\"}}]}";

        JsonNode kept =
                JSON.readTree(trimmer("GET", "secrets?holdfastNames=a%2Cb%2Cc").read(list));

        assertThat(kept.findValuesAsText("name")).containsExactly("a", "c");
    }

    /** Without a configuration, the lock could move to other nodes while its pods run. */
    @Test
    void aConfigurationThatIsTooLongIsStillThere() throws IOException {
        String secret = "{" + metadata("holdfast-a-lock", "DistributedLock", "a") + "},\"data\":{\"0.json\":\"" + LONG
                + "\",\"a.json\":\"" + LONG + "\"}}";

        assertThat(Base64.getDecoder()
                        .decode(trim("secrets", secret).at("/data/a.json").asText()))
                .hasSize(12 << 10);
    }

    @Test
    void aSpecThatIsCutIsMarkedAsUnknown() throws IOException {
        JsonNode set = trim("redisnodesets", ours("redisnodesets").replace("\"k\"", '"' + LONG + '"'));

        assertThat(set.at("/metadata/annotations")
                        .path(UnknownValues.UNKNOWN_VALUE_ANNOTATION)
                        .asText())
                .isEqualTo("a spec of more than 128 KiB");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
    secrets      | holdfast-a-lock | lock  | ''                                 | {}                            | 1
    secrets      | mine            | lock  | ''                                 | {}                            | 0
    secrets      | holdfast-a-lock | lock  | ,"ownerReferences":[{"uid":"1"}]   | {}                            | 0
    services     | a               | lock  | ''                                 | {}                            | 0
    statefulsets | holdfast-a-0    | redis | ''                                 | {}                            | 1
    statefulsets | holdfast-a-0    | redis | ''                                 | {"volumeClaimTemplates":[{}]} | 0
    """)
    void onlyOrphansThatTheOperatorMayTakeBackReachACache(
            String kind, String name, String of, String owners, String spec, int kept) throws IOException {
        String object = """
                {"metadata":{"name":"%s","labels":{"app.kubernetes.io/instance":"a","app.kubernetes.io/name":"holdfast-%s"}%s},
                 "spec":%s}""".formatted(name, of, owners, spec);

        assertThat(listed(kind, object)).hasSize(kept);
    }

    @ParameterizedTest
    @CsvSource({
        "secrets, holdfast-s-credentials, mine",
        "secrets, RedisNodeSet, Deployment",
        "services, DistributedLock, RedisNodeSet",
        "endpointslices, holdfast.dev/v1alpha1, v1",
        "rolebindings, holdfast-a-lock, holdfast-b-lock",
        "statefulsets, holdfast-s-0, holdfast-s-10",
        "networkpolicies, holdfast-s, holdfast-t",
        "poddisruptionbudgets, holdfast-s, mine",
        "pods, holdfast.dev/locks, other"
    })
    void foreignObjectsReachNoCache(String kind, String own, String other) throws IOException {
        String foreign = ours(kind).replace(own, other);
        ResponseTrimmer watch = trimmer("GET", kind + "?watch=true");

        assertThat(listed(kind, foreign)).isEmpty();
        assertThat(watch.read("{\"type\":\"ADDED\",\"object\":" + foreign + "}"))
                .startsWith("{\"type\":\"DELETED\"");
        assertThat(watch.read("{\"type\":\"ADDED\",\"object\":" + ours(kind) + "}"))
                .startsWith("{\"type\":\"ADDED\"");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "{\"type\":\"BOOKMARK\",\"object\":{\"kind\":\"Secret\",\"metadata\":{\"resourceVersion\":\"7\"}}}",
                "{\"type\":\"ERROR\",\"object\":{\"kind\":\"Status\",\"status\":\"Failure\",\"message\":\"old\",\"code\":410}}"
            })
    void otherEventsStay(String event) {
        assertThat(trimmer("GET", "secrets?watch=true").read(event)).isEqualTo(event + '\n');
    }

    @Test
    void anAnswerMayArriveByteByByte() throws IOException {
        String set = "{\"spec\":{\"a\\\"\":[\"ä€😀\\u003c\\n\\\\\\/\",-1.5e3,true,null,[],{}]}}";
        ResponseTrimmer trimmer = trimmer("GET", "redisnodesets/s");
        StringBuilder read = new StringBuilder();

        for (byte next : set.getBytes(UTF_8)) {
            read.append(trimmer.read(ByteBuffer.wrap(new byte[] {next})));
            assertThat(trimmer.hasIncompleteDocument()).isEqualTo(read.isEmpty());
        }

        assertThat(JSON.readTree(read.toString())).isEqualTo(JSON.readTree(set));
    }

    @Test
    void credentialsMayHave256KiB() throws IOException {
        String authority = Base64.getEncoder().encodeToString(new byte[(256 << 10) + 1]);

        String read = trimmer("GET", "secrets/login?" + SecretView.CREDENTIALS.queryParameter())
                .read("{\"data\":{\"a\":\"" + LONG + "\",\"ca.crt\":\"" + authority + "\"}}");

        assertThat(JSON.readTree(read).path("data")).isEqualTo(JSON.valueToTree(Map.of("ca.crt", authority)));
    }
}
