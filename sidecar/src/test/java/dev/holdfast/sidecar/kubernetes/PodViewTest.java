package dev.holdfast.sidecar.kubernetes;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.sidecar.kubernetes.PodView.TerminationState;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Reads pods as kubelets and the API server write them. */
class PodViewTest {

    private static final String ENDED = "'startedAt':'2026-12-17T08:00:50Z','finishedAt':'2026-12-17T08:00:51Z'";
    private static final Map<String, String> STATUSES = Map.of(
            "waits",
            "{'state':{'waiting':{'reason':'PodInitializing'}}}",
            "noImage",
            "{'state':{'waiting':{'reason':'ErrImageNeverPull'}}}",
            "delayed",
            "{'containerID':'c','state':{'waiting':{'reason':'CrashLoopBackOff'}}}",
            "new",
            "{'state':{'running':{'startedAt':'2026-12-17T08:00:51Z'}}}",
            "steady",
            "{'state':{'running':{'startedAt':'2026-12-17T08:00:50Z'}}}",
            "finished",
            "{'state':{'terminated':{'exitCode':0," + ENDED + "}}}",
            "crashed",
            "{'restartCount':0,'state':{'terminated':{'exitCode':1," + ENDED + "}}}",
            "crashedAgain",
            "{'restartCount':1,'state':{'terminated':{'exitCode':1," + ENDED + "}}}",
            "crashedAfterMinutes",
            "{'restartCount':1,'state':{'terminated':{'exitCode':1," + ENDED.replace("08:00:50", "07:51:00") + "}}}",
            "crashedAfterLong",
            "{'restartCount':4,'state':{'terminated':{'exitCode':1," + ENDED.replace("08:00:50", "07:00:00") + "}}}");

    private static PodView view(String pod) {
        return PodView.of(new JsonObject(pod.replace('\'', '"')), Optional.of("Thu, 17 Dec 2026 08:01:00 GMT"));
    }

    @ParameterizedTest
    @CsvSource({
        "waits, WAITING, false",
        "noImage, FAILING, false",
        "noImage waits, FAILING, false",
        "noImage steady, WAITING, true",
        "delayed, FAILING, true",
        "new steady, JUST_STARTED, true",
        "steady, STEADY, true",
        "steady finished, STEADY, true",
        "crashed, WAITING, true",
        "crashedAgain, FAILING, true",
        "crashedAfterMinutes, FAILING, true",
        "crashedAfterLong, WAITING, true",
    })
    void containers(String names, ContainersPhase expected, boolean isCreated) {
        String statuses = Stream.of(names.split(" ")).map(STATUSES::get).collect(Collectors.joining(","));

        PodView view = view("{'status':{'containerStatuses':[" + statuses + "]}}");

        assertThat(view.containersPhase()).isEqualTo(expected);
        assertThat(view.hasCreatedContainer()).isEqualTo(isCreated);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            value = {
                "{} | false",
                "{'postStart':{'exec':{}}} | false",
                "{'preStop':{'exec':{'command':['stop']}}} | true",
                "{'preStop':{'sleep':{'seconds':28}}} | false",
                "{'preStop':{'sleep':{'seconds':29}}} | true",
            })
    void deletedPodHasAGracePeriodThatAHookMayOverrun(String lifecycle, boolean mayOverrun) {
        PodView view = view("{'metadata':{'deletionTimestamp':'2026-12-17T08:01:30Z','deletionGracePeriodSeconds':30},"
                + "'spec':{'containers':[{},{'lifecycle':" + lifecycle + "}]}}");

        assertThat(view.terminationState())
                .isEqualTo(new TerminationState.Terminating(Duration.ofSeconds(30), mayOverrun));
    }

    @ParameterizedTest
    @CsvSource({
        "Never, crashed, true",
        "OnFailure, finished, true",
        "OnFailure, crashed, false",
        "Always, finished, false"
    })
    void containersHaveFinishedIfTheKubeletRestartsNone(String policy, String status, boolean haveFinished) {
        PodView view = view("{'spec':{'restartPolicy':'" + policy + "'},'status':{'containerStatuses':["
                + STATUSES.get(status) + "]}}");

        assertThat(view.containersPhase() == ContainersPhase.FINISHED).isEqualTo(haveFinished);
    }

    @ParameterizedTest
    @CsvSource({
        "istio-proxy holdfast, '', WAITS_FOR_STARTUP_PROBE",
        "holdfast migrate, true, UNSTOPPABLE",
        "holdfast holdfast-wait migrate, true, ALLOWED",
        "holdfast holdfast-wait, '', BLOCKED"
    })
    void creationDependsOnTheInitContainers(String names, String mayStart, PodView.ContainerCreationGate expected) {
        String containers =
                Stream.of(names.split(" ")).map("{'name':'%s'}"::formatted).collect(Collectors.joining(","));

        PodView view = view("{'metadata':{'annotations':{'holdfast.dev/may-start':'" + mayStart + "'}},"
                + "'spec':{'initContainers':[" + containers + "]}}");

        assertThat(view.creationGate()).isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource({"False, 20", "True, 0"})
    void unreadyTimeCountsByTheClockOfTheApiServer(String status, int seconds) {
        String pod = "{'status':{'conditions':[{'type':'ContainersReady','status':'" + status
                + "','lastTransitionTime':'2026-12-17T08:00:40Z'}]}}";

        assertThat(view(pod).unreadyFor()).hasSeconds(seconds);
    }

    @Test
    void gracePeriodIsThatOfTheSpec() {
        assertThat(view("{'spec':{'terminationGracePeriodSeconds':90}}").gracePeriod())
                .hasSeconds(90);
    }

    @Test
    void otherFates() {
        String disrupted = "{'status':{'conditions':[{'type':'DisruptionTarget','status':'True'}]}}";

        assertThat(view("{}").terminationState()).isEqualTo(new TerminationState.NotTerminating());
        assertThat(view(disrupted).terminationState()).isEqualTo(new TerminationState.EvictionPending());
        assertThat(view(disrupted.replace("True", "False")).terminationState())
                .isEqualTo(new TerminationState.NotTerminating());
        assertThat(view("{'metadata':{'deletionTimestamp':'2026-12-17T08:01:00Z','deletionGracePeriodSeconds':0}}")
                        .terminationState())
                .isEqualTo(new TerminationState.ForceDeleted());
    }

    @Test
    void sidecarIsFoundByItsName() {
        PodView view = view("{'spec':{'initContainers':[{'name':'mesh','image':'m'},{'name':'holdfast','image':'h'}]},"
                + "'status':{'initContainerStatuses':[{'name':'mesh'},{'name':'holdfast','restartCount':2}]}}");

        assertThat(view.sidecarImage()).isEqualTo("h");
        assertThat(view.sidecarRestartCount()).isEqualTo(2);
    }

    @Test
    void anotherNativeSidecarMayOwnKeysToo() {
        String pod = """
{"status":{"initContainerStatuses":[{"name":"NAME","state":{"running":{"startedAt":"2026-01-01T10:00:00Z"}}}],
"containerStatuses":[{"restartCount":1,"state":{"running":{"startedAt":"2026-01-01T12:00:00Z"}},
"lastState":{"terminated":{"startedAt":"2026-01-01T10:00:01Z"}}}]}}""";
        Instant acquired = Instant.parse("2026-01-01T11:00:00Z");

        assertThat(List.of("holdfast", "proxy"))
                .map(name -> ContainerRestarts.of(new JsonObject(pod.replace("NAME", name)))
                        .haveAllRestartedSince(acquired))
                .containsExactly(true, false);
    }
}
