package dev.holdfast.operator.webhook;

import static org.assertj.core.api.Assertions.assertThat;

import io.fabric8.kubernetes.api.model.Container;
import io.fabric8.kubernetes.api.model.EnvVar;
import io.fabric8.kubernetes.api.model.PodSpec;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SidecarPortsTest {

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
                                    | ports: [{containerPort: 8080}]                         |  4040 |  4041
                                    | ports: [{containerPort: 4040}]                         | 14040 | 14041
                                    | ports: [{containerPort: 4041}]                         |  4040 | 14041
                                    | ports: [{containerPort: 4040}, {containerPort: 14040}] | 14041 | 14042
                                    | ports: [{containerPort: 4040}, {containerPort: 14041}] | 14040 | 14042
                                    | ports: [{containerPort: 4040, protocol: UDP}]          |  4040 |  4041
                                    | ports: [{containerPort: 4041, name: holdfast-health}]  |  4040 |  4041
                                    | readinessProbe: {httpGet: {port: 4040}}                | 14040 | 14041
                                    | readinessProbe: {httpGet: {port: web}}                 |  4040 |  4041
                                    | livenessProbe: {tcpSocket: {port: 4040}}               | 14040 | 14041
                                    | startupProbe: {grpc: {port: 4041}}                     |  4040 | 14041
                                    | lifecycle: {preStop: {httpGet: {port: 4040}}}          | 14040 | 14041
                                    | livenessProbe: {httpGet: {path: /heldz, port: 4041}}   |  4040 |  4041
                                    | livenessProbe: {httpGet: {path: /startupz, port: 4041}} | 4040 |  4041
                                    | livenessProbe: {httpGet: {path: /livez, port: 4040}}   | 14040 | 14041
            @port: '7070'           |                                                        |  7070 |  7071
            @port: ' 7070 '         | ports: [{containerPort: 7071}]                         |  7070 | 14041
            @port: '8085'           |                                                        |  8085 | 14041
            @port: '65535'          |                                                        | 65535 | 14041
            @port: '14041'          | ports: [{containerPort: 14042}]                        | 14041 | 14043
            @port: ''               |                                                        |  4040 |  4041
            @health-port: '9090'    |                                                        |  4040 |  9090
            @health-port: '4040'    |                                                        | 14040 |  4040
            """)
    void everythingFollowsThePorts(@Nullable String annotations, @Nullable String container, int api, int health) {
        PodSpec pod = TestPod.of(annotations, container, "restartPolicy: Never")
                .injected()
                .model()
                .getSpec();

        Container sidecar = pod.getInitContainers().getFirst();
        assertThat(pod.getContainers().getFirst().getEnv())
                .containsExactly(new EnvVar("HOLDFAST_URL", "http://127.0.0.1:" + api, null));
        assertThat(sidecar.getEnv())
                .contains(
                        new EnvVar("HOLDFAST_PORT", Integer.toString(api), null),
                        new EnvVar("HOLDFAST_HEALTH_PORT", Integer.toString(health), null));
        assertThat(List.of(
                        sidecar.getPorts().getFirst().getContainerPort(),
                        sidecar.getStartupProbe().getHttpGet().getPort().getIntVal(),
                        sidecar.getLivenessProbe().getHttpGet().getPort().getIntVal(),
                        sidecar.getLifecycle()
                                .getPreStop()
                                .getHttpGet()
                                .getPort()
                                .getIntVal()))
                .containsOnly(health);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            `@port: '80'`                         | is "80", which is no port for the sidecar; write one number from 1024
            `@port: '65536'`                      | is "65536", which is no port
            `@port: '99999999999'`                | which is no port
            `@port: '-7070'`                      | which is no port
            `@port: '7070,7071'`                  | write one number
            `@port: '７０７０'`                    | which is no port
            `@health-port: auto`                  | sidecar-health-port is "auto", which is no port
            `@port: '8080'`                       | but container "till" uses that port
            `@health-port: '8086'`                | but appHealth of lock "payments" uses that port
            `@port: '7070', @health-port: '7070'` | the sidecar needs two ports
            """)
    void aPortThatCannotWorkIsRefused(String annotations, String reason) {
        assertThat(TestPod.of(annotations, "ports: [{containerPort: 8080}]", "").refusal("bad-port"))
                .contains(reason);
    }

    @Test
    void aPortOfAnInitContainerCounts() {
        TestPod pod = TestPod.of("", "", "initContainers: [{name: tunnel, ports: [{containerPort: 4040}]}]");

        assertThat(pod.injected()
                        .json()
                        .at("/spec/initContainers/1/env/0/value")
                        .asText())
                .isEqualTo("http://127.0.0.1:14040");
    }

    @ParameterizedTest
    @CsvSource({
        "http://localhost:4040, http://127.0.0.1:14040",
        "http://127.0.0.1:4040/, http://127.0.0.1:14040/",
        "http://127.0.0.1:9000, http://127.0.0.1:9000"
    })
    void theUsualAddressInAPodFollowsTheSidecar(String written, String result) {
        TestPod pod = TestPod.of(
                "", "ports: [{containerPort: 4040}], env: [{name: HOLDFAST_URL, value: '" + written + "'}]", "");

        assertThat(pod.injected().json().at("/spec/containers/0/env/0/value").asText())
                .isEqualTo(result);
    }

    @Test
    void aContainerOfALaterWebhookGetsThePortOfTheSidecarAndAWarning() {
        TestPod pod = TestPod.of("", "ports: [{containerPort: 4040}]", "").injected();
        pod.json()
                .withObject("/spec")
                .withArrayProperty("containers")
                .addObject()
                .put("name", "later")
                .putArray("ports")
                .addObject()
                .put("containerPort", 14_041);

        assertThat(pod.review().at("/warnings/0").asText())
                .contains("container \"later\" declares port 14041", "holdfast.dev/sidecar-health-port");
        assertThat(pod.injected().json().at("/spec/containers/1/env/0/value").asText())
                .isEqualTo("http://127.0.0.1:14040");
    }

    @Test
    void aCopyCannotGetAnotherPortWithoutANewSidecar() {
        TestPod copy = TestPod.of("", "", "").injected();
        copy.json().withObject("/metadata/annotations").put("holdfast.dev/sidecar-port", "7070");

        assertThat(copy.refusal("bad-port")).contains("has port 4040; remove the init container");
    }

    @Test
    void noPortAllowsTheMachinesNetwork() {
        assertThat(TestPod.of("@port: '7070'", "", "hostNetwork: true").refusal("host-network"))
                .contains("whatever the ports are");
    }
}
