package dev.holdfast.operator.webhook;

import static org.assertj.core.api.Assertions.assertThat;

import io.fabric8.kubernetes.api.model.EnvVar;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class EnvVarInjectorTest {

    /** The kubelet expands only references to earlier variables. */
    @Test
    void theUrlComesBeforeAllOtherVariables() {
        assertThat(environment("env: [{name: ELECTOR, value: $(HOLDFAST_URL)/}]"))
                .extracting(EnvVar::getName)
                .containsExactly("HOLDFAST_URL", "ELECTOR");
    }

    /** {@link TestPod} has the ConfigMaps and Secrets. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
                                                | https_proxy=p                    | https_proxy=p
                                                | http_proxy= no_proxy=            | http_proxy= no_proxy=
                                                | http_proxy=p                     | http_proxy=p no_proxy=127.0.0.1
                                                | ALL_PROXY=p                      | ALL_PROXY=p NO_PROXY=127.0.0.1
                                                | http_proxy=p HTTP_PROXY=p        | http_proxy=p HTTP_PROXY=p no_proxy=127.0.0.1 NO_PROXY=127.0.0.1
                                                | no_proxy=.svc A=1                | no_proxy=.svc no_proxy=$(no_proxy),127.0.0.1 A=1
                                                | no_proxy=127.0.0.10              | no_proxy=127.0.0.10 no_proxy=$(no_proxy),127.0.0.1
                                                | http_proxy=p no_proxy=a,127.0.0.1 | http_proxy=p no_proxy=a,127.0.0.1
                                                | http_proxy=p no_proxy=*          | http_proxy=p no_proxy=*
                                                | http_proxy=p NO_PROXY=*          | http_proxy=p NO_PROXY=* no_proxy=$(NO_PROXY)
                                                | http_proxy=p no_proxy=           | http_proxy=p no_proxy= no_proxy=127.0.0.1
                                                | NO_PROXY=.svc http_proxy=p       | NO_PROXY=.svc NO_PROXY=$(NO_PROXY),127.0.0.1 http_proxy=p no_proxy=$(NO_PROXY)
            {configMapRef: {name: plain}}       |                                  |
            {configMapRef: {name: plain}}       | http_proxy=p                     | http_proxy=p no_proxy=127.0.0.1
            {configMapRef: {name: proxy}}       |                                  | no_proxy=127.0.0.1
            {configMapRef: {name: proxy}}       | http_proxy=                      | http_proxy=
            {secretRef: {name: company}}        |                                  | no_proxy=$(no_proxy),127.0.0.1
            {secretRef: {name: direct}}         |                                  |
            {secretRef: {name: direct}}, {secretRef: {name: company}} |            | no_proxy=$(no_proxy),127.0.0.1
            {prefix: APP_, secretRef: {name: company}} | http_proxy=p              | http_proxy=p no_proxy=127.0.0.1
            {prefix: no_, secretRef: {name: plain}}    | http_proxy=p              | http_proxy=p
            {configMapRef: {name: missing}}     | http_proxy=p                     | http_proxy=p
            {configMapRef: {name: missing}}     | no_proxy=a                       | no_proxy=a no_proxy=$(no_proxy),127.0.0.1
            {configMapRef: {name: missing, optional: true}} | http_proxy=p         | http_proxy=p no_proxy=127.0.0.1
            """)
    void callsToTheSidecarBypassAProxyAndNoListIsLost(
            @Nullable String sources, @Nullable String variables, @Nullable String result) {
        String env = words(variables).stream()
                .map(variable -> "{name: " + variable.replace("=", ", value: '") + "'}")
                .collect(Collectors.joining(", "));

        assertThat(added("envFrom: [" + Objects.toString(sources, "") + "], env: [" + env + "]"))
                .isEqualTo(words(result));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            configMapKeyRef: {name: company, key: no_proxy} | no_proxy= no_proxy=$(no_proxy),127.0.0.1
            configMapKeyRef: {name: company, key: hosts}    | no_proxy= no_proxy=$(no_proxy),127.0.0.1
            secretKeyRef: {name: direct, key: no_proxy}     | no_proxy=
            """)
    void aListFromAKeyIsExtendedByReference(String from, String result) {
        assertThat(added("env: [{name: no_proxy, valueFrom: {" + from + "}}]")).isEqualTo(words(result));
    }

    @Test
    void aPodMakesTheWebhookReadOnlySixteenSources() {
        assertThat(added(withSources(16))).containsExactly("no_proxy=127.0.0.1");
        assertThat(added(withSources(17))).isEmpty();
    }

    private static String withSources(int count) {
        return IntStream.range(1, count)
                .mapToObj("{secretRef: {name: s%d, optional: true}}, "::formatted)
                .collect(Collectors.joining("", "envFrom: [", "{secretRef: {name: proxy}}]"));
    }

    private static List<String> words(@Nullable String text) {
        return text == null ? List.of() : List.of(text.split(" ", -1));
    }

    /** The container's variables after {@code HOLDFAST_URL}. */
    private static List<String> added(String container) {
        return environment(container).stream()
                .skip(1)
                .map(variable -> variable.getName() + '=' + Objects.toString(variable.getValue(), ""))
                .toList();
    }

    private static List<EnvVar> environment(String container) {
        return TestPod.of("", container, "")
                .injected()
                .model()
                .getSpec()
                .getContainers()
                .getFirst()
                .getEnv();
    }
}
