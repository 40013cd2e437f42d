package dev.holdfast.operator;

import static dev.holdfast.operator.TestNamespace.AWAIT_TIMEOUT;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import dev.holdfast.contract.PodContract;
import dev.holdfast.crds.DistributedLock;
import dev.holdfast.crds.DistributedLockStatus.TermRecord;
import dev.holdfast.crds.RedisNodeSet;
import dev.holdfast.operator.api.SecretStore;
import dev.holdfast.operator.api.StatusPatch;
import dev.holdfast.operator.api.UnknownValues;
import dev.holdfast.sidecar.config.SidecarConfig;
import io.fabric8.kubernetes.api.model.Condition;
import io.fabric8.kubernetes.api.model.GenericKubernetesResource;
import io.fabric8.kubernetes.api.model.HasMetadata;
import io.fabric8.kubernetes.api.model.OwnerReference;
import io.fabric8.kubernetes.api.model.Pod;
import io.fabric8.kubernetes.api.model.Secret;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/** The first reconciliation of what a released version left on a cluster, with stand-ins for the Redis nodes. */
@ExtendWith(RealApiServer.class)
@Tag("thorough")
class ReleasedObjectsTest {

    /** Owners come before their objects, and node sets before the pods that use them. */
    private static final List<String> FIRST = List.of(RedisNodeSet.KIND, DistributedLock.KIND);

    private final ApiServer server;
    private final TestNamespace namespace;

    ReleasedObjectsTest(ApiServer server) {
        this.server = server;
        this.namespace = TestNamespace.create(server.client());
    }

    @AfterEach
    void deleteTheNamespace() {
        namespace.delete();
    }

    /** The folders of formats 5 and 6 lack the Secrets of their node sets, so no operator can adopt their objects. */
    static Stream<Released> installations() {
        return Stream.concat(Released.complete(), Stream.of(Released.version("c9a72772")));
    }

    /** Today's CRDs neither refuse nor prune a stored field, and today's records read the result. */
    @ParameterizedTest
    @MethodSource("dev.holdfast.operator.Released#versions")
    void everyLockAndNodeSetOpensWhole(Released version) {
        List<GenericKubernetesResource> resources = version.objects()
                .map(text -> Serialization.unmarshal(text, GenericKubernetesResource.class))
                .filter(object -> FIRST.contains(object.getKind()))
                .toList();

        assertThat(resources).isNotEmpty().allSatisfy(stored -> {
            create(stored, Map.of());
            String name = stored.getMetadata().getName();
            assertContains(
                    json(server.client().resource(stored).get().getAdditionalProperties()),
                    json(stored.getAdditionalProperties()),
                    name);
            HasMetadata typed =
                    stored.getKind().equals(RedisNodeSet.KIND) ? namespace.nodeSet(name) : namespace.lock(name);
            assertThat(UnknownValues.describeUnknownValue(typed)).as(name).isEmpty();
        });
    }

    private static JsonNode json(Object value) {
        return Serialization.unmarshal(Serialization.asJson(value), JsonNode.class);
    }

    /** The actual value may have further fields, which are the defaults of later versions. */
    private static void assertContains(JsonNode actual, JsonNode expected, String path) {
        if (expected.isObject()) {
            expected.forEachEntry((field, value) -> assertContains(actual.path(field), value, path + '.' + field));
        } else {
            assertThat((Object) actual).as(path).isEqualTo(expected);
        }
    }

    @ParameterizedTest
    @MethodSource("installations")
    void noSetIsNewAndPasswordsAndHoldersStay(Released version) {
        restore(version);
        Map<String, String> passwords = passwords();
        FakeNodes nodes = new FakeNodes(_ -> "");

        try (var _ = TestReconcileLoops.start(server, namespace, nodes)) {
            for (RedisNodeSet set : namespace.list(RedisNodeSet.class)) {
                awaitReconciled(set.getMetadata().getName());
            }
            for (DistributedLock lock : version.list(DistributedLock.class)) {
                if (lock.getStatus() == null) { // It has only the CRD's default status.
                    namespace.awaitLock(lock.getMetadata().getName(), "Ready", "Ready");
                } else if (lock.getSpec().nodeSet() != null) {
                    awaitReconciled(lock);
                }
            }
        }

        assertThat(nodes.admitted).isEmpty();
        assertThat(passwords()).isNotEmpty().containsAllEntriesOf(passwords);
        assertThat(namespace.list(DistributedLock.class))
                .anyMatch(lock -> lock.getStatus().holder() != null);
    }

    @ParameterizedTest
    @CsvSource({
        "6b8e1d52, orders reports solo workers",
        "538a5c76, jobs nightly orders parts payments reports solo workers",
        "fe749976, jobs nightly orders parts payments reports solo workers",
        "eaf571bc, jobs nightly orders parts payments reports solo tickets workers",
        "bfff8980, web",
        "822b3278, payments reports web",
        "c9a72772, jobs orders payments"
    })
    void aSidecarReadsTheLockFilesOfAReleasedVersion(String commit, String names, @TempDir Path mounted)
            throws Exception {
        Path locks = Files.createDirectory(mounted.resolve("locks"));
        List<String> all = List.of(names.split(" ", -1));
        for (String lock : all) {
            Secret stored = Released.version(commit).object(Secret.class, PodContract.lockObject(lock));
            Files.writeString(locks.resolve(lock + ".json"), SecretStore.decodedValue(stored, lock + ".json"));
        }

        assertThat(SidecarConfig.read(Map.of("HOLDFAST_CONFIG", mounted.toString(), "HOLDFAST_POD", "pod"))
                        .locks())
                .hasSameSizeAs(all);
    }

    private void awaitReconciled(String set) {
        await().atMost(AWAIT_TIMEOUT)
                .until(() -> namespace.nodeSet(set).getStatus().observedGeneration() > 0);
        await().atMost(AWAIT_TIMEOUT)
                .untilAsserted(
                        () -> assertThat(namespace.nodeSet(set).getStatus().conditions())
                                .as(set)
                                .noneMatch(condition -> condition.getReason().equals("ObjectRefused"))
                                .filteredOn(condition -> condition.getStatus().equals("True"))
                                .extracting(Condition::getType)
                                .contains("Ready", "Bootstrapped"));
    }

    private void awaitReconciled(DistributedLock stored) {
        String name = stored.getMetadata().getName();
        String nodes = namespace
                .nodeSet(requireNonNull(stored.getSpec().nodeSet()))
                .getMetadata()
                .getUid();
        // The files have only some of the pods.
        List<String> holders = Stream.concat(
                        Stream.ofNullable(stored.getStatus().holder()),
                        Stream.ofNullable(stored.getStatus().holders()).flatMap(List::stream))
                .filter(holder -> namespace.exists(Pod.class, holder.pod()))
                .map(holder -> holder.pod() + ":" + holder.fencingToken())
                .distinct() // Since format 2, the first holder is in both fields.
                .toList();
        List<TermRecord> ended =
                history(stored).stream().filter(turn -> turn.ended() != null).toList();
        await().atMost(AWAIT_TIMEOUT).untilAsserted(() -> {
            assertThat(namespace.lock(name).getStatus().observedGeneration())
                    .as(name)
                    .isPositive();
            assertThat(history(namespace.lock(name))).as(name).containsAll(ended);
            assertThat(namespace.configuration(name)).as(name).contains(nodes);
            assertThat(namespace.lockCondition(name, "Ready").getReason())
                    .as(name)
                    .isEqualTo("Ready");
            assertThat(namespace.lock(name).getStatus().holders())
                    .as(name)
                    .isNotNull()
                    .map(holder -> holder.pod() + ":" + holder.fencingToken())
                    .isEqualTo(holders);
        });
    }

    private static List<TermRecord> history(DistributedLock lock) {
        List<TermRecord> history = lock.getStatus().history();
        return history == null ? List.of() : history;
    }

    private Map<String, String> passwords() {
        return namespace.list(Secret.class).stream()
                .collect(Collectors.toMap(
                        secret -> secret.getMetadata().getName(),
                        secret -> SecretStore.decodedValue(secret, "password")
                                + SecretStore.decodedValue(secret, "operator-password")));
    }

    /** Creates all objects in one namespace. The API server gives them new uids, so references to those change too. */
    private void restore(Released version) {
        namespace.apply("apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: default}");
        Map<String, String> uids = new HashMap<>();
        version.objects()
                .map(text -> Serialization.unmarshal(text, GenericKubernetesResource.class))
                // The cluster's Redis needs real nodes, which UpgradesE2eTest has.
                .filter(object -> !object.getMetadata().getNamespace().equals(Chart.NAMESPACE))
                .sorted(Comparator.comparing(object -> !FIRST.contains(object.getKind())))
                .forEach(object -> uids.put(object.getMetadata().getUid(), create(object, uids)));
    }

    private String create(GenericKubernetesResource object, Map<String, String> uids) {
        object.setMetadata(object.getMetadata()
                .edit()
                .withNamespace(namespace.name())
                .withUid(null)
                .withResourceVersion(null)
                .withCreationTimestamp(null)
                .build());
        for (OwnerReference owner : object.getMetadata().getOwnerReferences()) {
            // Some files are of a set that is not among them. For the set of that name, they would be a restored copy.
            RedisNodeSet set = owner.getKind().equals(RedisNodeSet.KIND) ? namespace.nodeSet(owner.getName()) : null;
            owner.setUid(
                    set == null
                            ? uids.getOrDefault(owner.getUid(), owner.getUid())
                            : set.getMetadata().getUid());
        }
        if (object.getKind().equals("Secret")) {
            object.<Map<String, String>>get("data").replaceAll((_, value) -> replace(value, uids));
        }
        // With the operator's name, so that its next apply removes the fields that it no longer sets.
        HasMetadata created =
                server.client().resource(object).fieldManager("redisnodeset").serverSideApply();
        Map<String, Object> status = object.get("status");
        if (status != null) {
            // A stored status may equal today's. Then only this field shows that the operator has reconciled it.
            status.replace("observedGeneration", 0);
            StatusPatch.write(server.client(), created, status);
        }
        return created.getMetadata().getUid();
    }

    private static String replace(String base64, Map<String, String> uids) {
        String text = new String(Base64.getDecoder().decode(base64), UTF_8);
        for (var uid : uids.entrySet()) {
            text = text.replace(uid.getKey(), uid.getValue());
        }
        return SecretStore.encodeBase64(text);
    }
}
