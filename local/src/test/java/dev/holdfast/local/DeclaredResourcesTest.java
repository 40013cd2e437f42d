package dev.holdfast.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;
import static org.junit.jupiter.params.provider.Arguments.argumentSet;

import com.fasterxml.jackson.databind.ObjectMapper;
import dev.holdfast.crds.DistributedLockSpec.Mode;
import dev.holdfast.kit.ModeTable;
import dev.holdfast.kit.ModeTable.Cell;
import dev.holdfast.local.LauncherException.UsageException;
import io.fabric8.kubernetes.api.model.IntOrString;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvFileSource;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.yaml.snakeyaml.Yaml;

class DeclaredResourcesTest {
    private static final String LOCK = """
        apiVersion: holdfast.dev/v1alpha1
        kind: DistributedLock
        metadata:
          name: payments
        """;
    private static final String SET = """
        apiVersion: holdfast.dev/v1alpha1
        kind: RedisNodeSet
        metadata:
          name: default
        """;

    /** In the form of {@code kubectl get dlock,rns -o yaml --show-managed-fields}. */
    private static final String EXPORT = """
        apiVersion: v1
        items:
        - apiVersion: holdfast.dev/v1alpha1
          kind: DistributedLock
          metadata:
            annotations:
              kubectl.kubernetes.io/last-applied-configuration: |
                {"apiVersion":"holdfast.dev/v1alpha1","kind":"DistributedLock"}
            creationTimestamp: "2026-12-23T07:40:00Z"
            finalizers:
            - example.com/keep
            generation: 1
            managedFields:
            - fieldsV1:
                f:spec:
                  .: {}
              manager: kubectl
            name: jobs
            namespace: shop
            resourceVersion: "812"
            uid: 0b6c5d1e-0000-4000-8000-000000000001
          spec:
            exposure:
              readinessGate: "Off"
            holders: 1
            leaseDuration: 2m
            lockDelay: 0s
            mode: Mutex
            nodeSet: own
          status:
            conditions: []
        - apiVersion: holdfast.dev/v1alpha1
          kind: RedisNodeSet
          metadata:
            name: rented
            namespace: shop
            uid: 0b6c5d1e-0000-4000-8000-000000000002
          spec:
            external:
              endpoints:
              - redis.example:6379
            maxLeaseDuration: 15s
            nodes: 1
        kind: List
        metadata:
          resourceVersion: ""
        """;

    @TempDir
    Path directory;

    @Test
    void missingFieldsHaveDefaults() throws Exception {
        var resources = read(LOCK);

        var lock = resources.locks().getFirst();
        assertThat(lock.namespace()).isEqualTo("default");
        assertThat(lock.spec().mode()).isEqualTo(Mode.Leader);
        assertThat(lock.spec().leaseDuration()).isEqualTo(Duration.ofSeconds(10));
        assertThat(lock.spec().lockDelay()).isZero();
        assertThat(lock.spec().maxHold()).isNull();
        assertThat(lock.nodeSet().spec().nodes()).isEqualTo(3);
        assertThat(lock.nodeSet().spec().maxLeaseDuration()).isEqualTo(Duration.ofSeconds(60));
    }

    @Test
    void readsEveryField() throws Exception {
        var resources = read(SET.replace("default", "big") + """
            spec:
              nodes: 5
              image: redis:8
              maxLeaseDuration: 5m
              storage: {size: 1Gi, storageClassName: fast}
              resources: {requests: {cpu: 50m}, limits: {memory: 64Mi}}
              tls: "On"
              scheduling:
                nodeSelector: {disk: ssd}
                tolerations: [{key: a, operator: Exists, effect: NoSchedule, tolerationSeconds: 5}]
                spread: Required
            ---
            """ + LOCK + """
            spec:
              mode: Leader
              nodeSet: big
              leaseDuration: 1m30s
              lockDelay: 250ms
              maxHold: 1h
              exposure:
                readinessGate: Holder
                service: {name: web, ports: [{name: http, port: 80, targetPort: 8080}, {port: 81, targetPort: x}]}
              appHealth: {httpGet: {path: /healthz, port: 8080}, periodSeconds: 2, failureThreshold: 1}
            """);

        assertThat(resources.nodeSets().getFirst().spec().scheduling().tolerations())
                .hasSize(1);
        var spec = resources.locks().getFirst().spec();
        assertThat(spec.leaseDuration()).isEqualTo(Duration.ofSeconds(90));
        assertThat(spec.maxHold()).isEqualTo(Duration.ofHours(1));
        assertThat(spec.exposure().service())
                .isNotNull()
                .satisfies(service -> assertThat(service.ports())
                        .extracting("port", "targetPort")
                        .containsExactly(tuple(80, new IntOrString(8080)), tuple(81, new IntOrString("x"))));
        assertThat(spec.appHealth()).isNotNull();
    }

    @Test
    void exampleIsValid() throws Exception {
        var resources = DeclaredResources.read(List.of(Path.of("..", "examples", "leader-election", "lock.yaml")));

        assertThat(resources.locks())
                .extracting(DeclaredResources.DeclaredLock::name)
                .containsExactly("payments");
    }

    @ParameterizedTest
    @CsvFileSource(files = "../crds/src/test/resources/lock-specs.csv", delimiter = '|', quoteCharacter = '`')
    void acceptsEachLockThatAClusterAccepts(String spec, String cluster, String local) throws Exception {
        var manifest = LOCK + "spec: " + (spec.startsWith("{") ? spec : '{' + spec + '}');

        if (cluster.equals("accepted") || local.equals("accepted")) {
            assertThat(read(manifest).locks()).hasSize(1);
        } else {
            assertThatThrownBy(() -> read(manifest)).hasMessageStartingWith("f.yaml:5: spec." + local);
        }
    }

    static List<Cell> fieldsInEachMode() {
        return ModeTable.cells("field");
    }

    @ParameterizedTest
    @MethodSource("fieldsInEachMode")
    void fieldIsReadOrRejectedWithTheAdviceOfTheManual(Cell cell) throws Exception {
        var lock = SET.replace("default", "own") + "---\n" + LOCK + "spec: ";

        if (cell.works()) {
            assertThat(read(lock + cell.spec()).locks().getFirst().spec())
                    .isNotEqualTo(
                            read(lock + cell.column().spec()).locks().getFirst().spec());
        } else {
            assertThatThrownBy(() -> read(lock + cell.spec()))
                    .hasMessageContaining("spec." + cell.row().replaceAll("\\..*", "") + " is")
                    .message()
                    .matches(cell::isAdvisedBy, "has the advice");
        }
    }

    /** The spec starts on line 6. In these values, "\n" is a line break. */
    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            value = {
                "leaseDurations: 3s | f.yaml:6: unknown field \"leaseDurations\" in spec; known: mode, holders,"
                        + " nodeSet,",
                "exposure: {gate: x} | f.yaml:6: unknown field \"gate\" in spec.exposure; known: readinessGate,"
                        + " service",
                "leaseDuration: 2m | f.yaml:6: spec.leaseDuration is 2m, above maxLeaseDuration 1m of RedisNodeSet"
                        + " \"cluster\"",
                "leaseDuration: [3s] | f.yaml:6: spec.leaseDuration is a sequence; write a single value",
                "mode: Leader\\n  mode: Mutex | f.yaml:7: invalid YAML: found duplicate key mode; correct the line",
                "mode: 0 | f.yaml:6: spec.mode is 0 without quotes, which YAML does not read as text; write \"0\" in quotes",
                "mode: Shards\\n  shards: 4\\n  holders: 2 | f.yaml:8: spec.holders is 2, but each shard has one holder",
                "prefer: [{a: b}, {}] | f.yaml:6: spec.prefer[1] is empty; write a label, such as size: large",
                "prefer: {size: large} | f.yaml:6: spec.prefer is not a list",
                "prefer: [large] | f.yaml:6: spec.prefer[0] is not a mapping",
                "prefer: [{gpu: true}] | f.yaml:6: spec.prefer[0].gpu is true without quotes",
                "nodeSet: 5 | f.yaml:6: spec.nodeSet is 5 without quotes, which YAML does not read as text; write \"5\" in"
                        + " quotes",
                "nodeSet: 2026-12-17 | f.yaml:6: spec.nodeSet is 2026-12-17 without quotes, which YAML does not read"
                        + " as text; write",
                "nodeSet: {name: x} | f.yaml:6: spec.nodeSet is a mapping; write a single value",
                "exposure: {readinessGate: Off} | f.yaml:6: spec.exposure.readinessGate is Off without quotes, which"
                        + " YAML reads as a bo",
                "exposure: web | f.yaml:6: spec.exposure is not a mapping; write fields as \"name: value\"",
                "exposure: {service: {}} | f.yaml:6: spec.exposure.service.ports is missing; it is: The Service's"
                        + " ports.",
                "exposure: {service: {ports: 80}} | f.yaml:6: spec.exposure.service.ports is not a list; write its"
                        + " entries as \"- ...\"",
                "exposure: {service: {ports: [80]}} | f.yaml:6: spec.exposure.service.ports[0] is not a mapping; write"
                        + " fields as",
                "exposure: {service: {ports: [{name: a}]}} | f.yaml:6: spec.exposure.service.ports[0].port is missing;"
                        + " it is: The S",
                "exposure: {service: {ports: [~]}} | f.yaml:6: spec.exposure.service.ports[0] is not a mapping; write"
                        + " fields as",
                "appHealth: {httpGet: {path: '', port: 1}} | f.yaml:6: spec.appHealth.httpGet.path is missing; it is:"
                        + " The path, such as",
                "appHealth: {httpGet: {path: /, port: 1}, periodSeconds: 0} | f.yaml:6: spec.appHealth.periodSeconds"
                        + " is 0; write a numb",
                "appHealth: {httpGet: {path: /, port: 1.5}} | f.yaml:6: spec.appHealth.httpGet.port is \"1.5\"; write"
                        + " a whole number",
                "exposure: &e {service: *e} | f.yaml:6: the alias *e expands the input past the limit",
                "holders: !!int many | f.yaml: a value does not fit its tag",
                "exposure: !!map web | f.yaml: a value does not fit its tag",
                "mode: [ | f.yaml:7: invalid YAML: ",
                "exposure:\\n\tservice: x | f.yaml:7: invalid YAML: ",
            })
    void explainsAWrongLockInOneLine(String field, String complaint) {
        assertThatThrownBy(() -> read(LOCK + "spec:\n  " + field.replace("\\n", "\n") + "\n"))
                .isInstanceOf(UsageException.class)
                .hasMessageStartingWith(complaint)
                .hasMessageNotContaining("\n");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            value = {
                "nodes: 2 | f.yaml:6: spec.nodes is 2; write 1, 3, 5, 7 or 9",
                "nodes: 0 | f.yaml:6: spec.nodes is 0; write 1, 3, 5, 7 or 9",
                "nodes: three | f.yaml:6: spec.nodes is \"three\"; write a whole number",
                "nodes: \"3\" | f.yaml:6: spec.nodes is \"3\"; write a whole number",
                "nodes: 99999999999 | f.yaml:6: spec.nodes does not fit: Numeric value (99999999999) out of range of int",
                "tls: On | f.yaml:6: spec.tls is On without quotes, which YAML reads as a boolean; write \"On\" in"
                        + " quotes",
                "maxLeaseDuration: 1h | f.yaml:6: spec.maxLeaseDuration is 1h; write a duration from 1s to 10m",
                "storage: {} | f.yaml:6: spec.storage.size is missing; it is: The volume's size, such as 1Gi.",
                "resources: {requests: {cpu: 1}} | f.yaml:6: spec.resources.requests.cpu is 1 without quotes, which"
                        + " YAML does not read as text",
                "imagePullSecrets: [registry] | f.yaml:6: spec.imagePullSecrets[0] is not a mapping; write fields as",
                "external: {endpoints: [a:1]} | f.yaml:6: spec.external names existing Redis nodes, which this"
                        + " command cannot use; rem",
            })
    void explainsAWrongNodeSetInOneLine(String field, String complaint) {
        assertThatThrownBy(() -> read(SET + "spec:\n  " + field + "\n---\n" + LOCK))
                .isInstanceOf(UsageException.class)
                .hasMessageStartingWith(complaint);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            value = {
                "kind: DistributedLock | kind: Lock | f.yaml:2: kind is \"Lock\"; write DistributedLock or"
                        + " RedisNodeSet",
                "kind: DistributedLock | a: 1 | f.yaml:2: unknown field \"a\" in the document; known: apiVersion,"
                        + " kind,",
                "kind: DistributedLock | status: {} | f.yaml:1: kind is missing; write DistributedLock or RedisNodeSet",
                "apiVersion: holdfast.dev/v1alpha1 | status: {} | f.yaml:1: apiVersion is missing; write"
                        + " holdfast.dev/v1alpha1",
                "v1alpha1 | v1 | f.yaml:1: apiVersion is \"holdfast.dev/v1\"; write holdfast.dev/v1alpha1",
                "name: payments | labels: {a: b} | f.yaml:4: metadata.name is missing; give the resource a name",
                "name: payments | name: Payments | f.yaml:4: metadata.name is \"Payments\"; use at most 63 lower-case"
                        + " letters,",
            })
    void explainsAWrongDocumentInOneLine(String part, String replacement, String complaint) {
        assertThatThrownBy(() -> read(LOCK.replace(part, replacement)))
                .isInstanceOf(UsageException.class)
                .hasMessageStartingWith(complaint);
    }

    @Test
    void refusesADuplicateName() {
        assertThatThrownBy(() -> read(LOCK + "---\n" + LOCK))
                .hasMessage(
                        "f.yaml:9: metadata.name is \"payments\", like that of another DistributedLock; remove or rename"
                                + " one of them");
    }

    @Test
    void readsJsonWindowsFilesAndOtherResources() throws Exception {
        var deployment = "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: app}\nspec: {replicas: 2}\n---\n";
        var json = "{\"apiVersion\": \"holdfast.dev/v1alpha1\", \"kind\": \"DistributedLock\", \"metadata\": {\"name\":"
                + " \"a\"}}";

        assertThat(read("\uFEFF" + LOCK.replace("\n", "\r\n")).locks()).hasSize(1);
        assertThat(read(json).locks()).hasSize(1);
        assertThat(read("---\n" + deployment + LOCK + "---\n").locks()).hasSize(1);
    }

    @Test
    void exportedResourcesGetLocalNodes() throws Exception {
        var resources = read(EXPORT);

        assertThat(resources.locks())
                .extracting("name", "namespace", "spec.mode", "nodeSet.name")
                .containsExactly(tuple("jobs", "shop", Mode.Mutex, "own"));
        assertThat(resources.nodeSets())
                .extracting("name", "spec.nodes", "spec.maxLeaseDuration", "spec.external")
                .containsExactly(
                        tuple("rented", 1, Duration.ofSeconds(15), null), tuple("own", 3, Duration.ofMinutes(2), null));
    }

    @Test
    void exportMeansTheSameInEveryForm() throws Exception {
        var mapper = new ObjectMapper();
        var tree = mapper.valueToTree(new Yaml().load(EXPORT));
        var json = mapper.writerWithDefaultPrettyPrinter().writeValueAsString(tree);
        var expected = read(EXPORT);

        for (var text : List.of(
                json,
                json.replace("  ", "\t"),
                json.replace("  ", "\t "),
                json.replace("/", "\\/"),
                tree.at("/items/0") + "\r\n" + tree.at("/items/1") + "\r\n",
                EXPORT.replace("kind: List", "kind: DistributedLockList"),
                "# nothing\n---\n\uFEFF" + EXPORT + "---\nkind: List\nitems: []\n---\nkind: List\nitems:\n")) {
            assertThat(read(text)).as(text).isEqualTo(expected);
        }
        var ofPowerShell = "\uFEFF" + EXPORT.replace("\n", "\r\n");
        assertThat(read(ofPowerShell.getBytes(StandardCharsets.UTF_16LE))).isEqualTo(expected);
    }

    @Test
    void errorInAListNamesItsLine() {
        assertThatThrownBy(() -> read(EXPORT.replace("holders: 1", "holders: 0")))
                .hasMessageStartingWith("f.yaml:25: spec.holders is 0");
        assertThatThrownBy(() -> read(EXPORT.replace("generation:", "generations:")))
                .hasMessageStartingWith("f.yaml:12: unknown field \"generations\" in metadata");
        assertThatThrownBy(() -> read(EXPORT + "---\n" + EXPORT.replace("shop", "bank")))
                .hasMessageEndingWith("in the namespace shop; give the resources of one namespace");
    }

    @Test
    void errorNamesAWrongCharacter() {
        assertThatThrownBy(() -> read(LOCK.replace("kind: ", "kind:\u00a0")))
                .hasMessageContaining("Line 2 contains the invisible character U+00A0 (NO-BREAK SPACE)");
        assertThatThrownBy(() -> read(LOCK.replace("payments", "payments\u200b")))
                .hasMessageContaining("Line 4 contains the invisible character U+200B");
        assertThatThrownBy(() -> read((LOCK + "# Käfer\n").getBytes(StandardCharsets.ISO_8859_1)))
                .hasMessage("f.yaml: a character is not UTF-8; save the file as UTF-8");
    }

    @Test
    void errorShowsTheLineBreaksAndEscapesOfAValue() {
        assertThatThrownBy(() -> read(LOCK.replace("payments", "\"a\\nholdfast: b\\e[31m\"")))
                .hasMessageStartingWith("f.yaml:4: metadata.name is \"a\\nholdfast: b\\u001b[31m\"; use");
        assertThatThrownBy(() -> read(LOCK + "# \u001b\n"))
                .hasMessageStartingWith("f.yaml:5: YAML does not allow the character \\u001b; remove it");
    }

    @Test
    void errorNamesTheLineOfANameWithDots() {
        assertThatThrownBy(() -> read(LOCK + "  labels:\n    a: b\n    a.b/c: true\n"))
                .hasMessageStartingWith("f.yaml:7: metadata.labels.a.b/c is true without quotes");
    }

    static List<Arguments> inputPastALimit() {
        var doubling = IntStream.rangeClosed(1, 24)
                .mapToObj(i -> "x%d: &a%d [*a%d, *a%d]\n".formatted(i, i, i - 1, i - 1))
                .collect(Collectors.joining("", "x0: &a0 [x]\n", ""));
        var nesting = IntStream.rangeClosed(1, 49)
                .mapToObj(i -> "x%d: &a%d %s*a%d%s\n".formatted(i, i, "{a: ".repeat(45), i - 1, "}".repeat(45)))
                .collect(Collectors.joining("", "x0: &a0 x\n", ""));
        return List.of(
                argumentSet("bytes", "# comment\n".repeat(900_000), "exceeds the limit of 8 MiB"),
                argumentSet("one line", "x: " + "a".repeat(8_000_000), "a line exceeds the limit of 3145728"),
                argumentSet("values", "x: [" + "a,".repeat(500_000) + "]", "exceeds the limit of 500000 values"),
                argumentSet("doubling aliases", doubling, "*a16 expands the input past the limit of 500000 values"),
                argumentSet(
                        "copies of a long text",
                        "x: &a !!binary " + "a".repeat(100_000) + "\ny: [" + "*a,".repeat(10_000) + "]",
                        "*a expands the input past the limit of 500000 values"),
                argumentSet("nesting aliases", nesting, "*a1 expands the input past the limit of 50 levels"),
                argumentSet("aliases", "x: &a []\ny: [" + "*a,".repeat(51) + "]", "max=50"),
                argumentSet("depth", "x: " + "[".repeat(60) + "]".repeat(60), "exceeds the limit of 50 levels"),
                argumentSet("one document", "x:\n" + ("- " + "a".repeat(98) + "\n").repeat(32_000), "3145728"));
    }

    @ParameterizedTest
    @MethodSource("inputPastALimit")
    void errorNamesTheLimit(String fields, String limit) {
        assertThatThrownBy(() -> read(LOCK + "---\napiVersion: v1\nkind: ConfigMap\n" + fields))
                .isInstanceOf(UsageException.class)
                .hasMessageContaining(limit)
                .hasMessageNotContaining("UTF-8");
    }

    @Test
    void limitCoversAllFilesTogether() throws Exception {
        var half = Files.writeString(directory.resolve("half.yaml"), "# comment\n".repeat(450_000));

        assertThatThrownBy(() -> DeclaredResources.read(List.of(half))).hasMessageContaining("no DistributedLock");
        assertThatThrownBy(() -> DeclaredResources.read(List.of(half, half))).hasMessageContaining("8 MiB");
    }

    @Test
    void aliasesWithinTheLimitsAreExpanded() throws Exception {
        var resources = read(LOCK + "spec: {leaseDuration: &lease 3s, lockDelay: *lease}");

        assertThat(resources.locks().getFirst().spec().lockDelay()).hasSeconds(3);
    }

    @Test
    void lockInOtherLetterCaseIsNotSkipped() {
        var typed = LOCK.replace("holdfast", "Holdfast").replace("DistributedLock", "distributedlock");

        assertThatThrownBy(() -> read(LOCK + "---\n" + typed)).hasMessageContaining("write holdfast.dev/v1alpha1");
    }

    @Test
    void readsTheManifestsOfADirectory() throws Exception {
        Files.writeString(directory.resolve("a.yml"), LOCK);
        Files.writeString(directory.resolve("b.YAML"), LOCK.replace("payments", "reports"));
        Files.writeString(directory.resolve("README.md"), "Locks: of: the shop");

        assertThat(DeclaredResources.read(List.of(directory)).locks())
                .extracting(DeclaredResources.DeclaredLock::name)
                .containsExactly("payments", "reports");
    }

    @Test
    void refusesAFileWithoutLocks() {
        assertThatThrownBy(() -> read(SET)).hasMessageEndingWith("f.yaml: declares no DistributedLock; add one");
    }

    @Test
    void errorNamesAMissingFile() {
        assertThatThrownBy(() -> DeclaredResources.read(List.of(directory.resolve("none.yaml"))))
                .hasMessageEndingWith("none.yaml: no such file; name an existing file with -f");
    }

    private DeclaredResources read(String text) throws UsageException, IOException {
        return read(text.getBytes(StandardCharsets.UTF_8));
    }

    private DeclaredResources read(byte[] bytes) throws UsageException, IOException {
        return DeclaredResources.read(List.of(Files.write(directory.resolve("f.yaml"), bytes)));
    }
}
