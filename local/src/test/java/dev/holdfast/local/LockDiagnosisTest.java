package dev.holdfast.local;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.local.DeclaredResources.DeclaredLock;
import dev.holdfast.local.LiveTable.PodLockState;
import dev.holdfast.local.LockDiagnosis.ObservedPod;
import dev.holdfast.local.SidecarApiClient.LockStateResponse;
import dev.holdfast.local.SidecarApiClient.OwnedShard;
import dev.holdfast.local.WebUiLock.WebUiTerm;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LockDiagnosisTest {
    @TempDir
    private Path directory;

    /** A pod is written as its state, as "dead" or "silent", or as the slot or the shard that it holds. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        lockDelay: 0s           |  0 | Following 0      | FINE      |                                     | HOLDS READY
        lockDelay: 0s           |  0 | 0 silent         | FINE      | no other pod can take over: its sidecar does not answer | HOLDS CANNOT
        holders: 2              |  0 | 0 dead           | NEEDS_YOU | 1 slot without a holder; 1 of 2 pods: its sidecar has not started | HOLDS CANNOT
        lockDelay: 5s           | 24 | Following        | IDLE      | a pod is about to acquire it        | READY
        lockDelay: 5s           | 26 | Following        | NEEDS_YOU | pods campaign, but none acquires it | READY
        lockDelay: 0s           |  0 | NoQuorum         | NEEDS_YOU | 1 of 3 Redis nodes vote                   | CANNOT
        lockDelay: 0s           |  0 | dead             | NEEDS_YOU | no sidecar answers                  | CANNOT
        lockDelay: 0s           |  0 | Stopping         | IDLE      | no pod uses it now                  | ENDED
        suspend: true           | 120 | Following       | IDLE      | paused for 2 min                    | PAUSED
        mode: Mutex             |  0 | Serving dead     | FINE      |                                     | READY CANNOT
        mode: Mutex             |  0 | Serving silent   | FINE      |                                     | READY CANNOT
        appHealth: {httpGet: {path: /up, port: 80}} | 60 | Following | NEEDS_YOU | its application does not answer GET :80/up | CANNOT
        mode: Shards, shards: 2 |  0 | 0 1 Serving      | FINE      | 3 pods share 2 shards, so more pods add no speed | HOLDS HOLDS READY
        mode: Shards, shards: 2 |  0 | 0 1 dead         | FINE      | all shards have an owner; 1 of 3 pods: its sidecar has not started | HOLDS HOLDS CANNOT
        mode: Shards, shards: 4 |  0 | 1                | FINE      | pods are about to acquire shards 0, 2-3 | HOLDS
        mode: Shards, shards: 2 | 60 | 0 silent         | NEEDS_YOU | shard 1 has no owner; 1 of 2 pods: its sidecar does not answer; the others send more=false, or their sidecars lack CPU | HOLDS CANNOT
        mode: Shards, shards: 2 |  0 | Serving          | NEEDS_YOU | no shard has an owner; its application does not ask for shards with GET /v1/locks/pay | CANNOT
        """)
    void eachSituationHasItsVerdict(
            String spec, int seconds, String pods, WebUiLock.Group group, @Nullable String why, String states)
            throws Exception {
        var shown = new Scene(spec).at(seconds, pods.split(" ", -1));

        assertThat(shown.verdict()).isEqualTo(new WebUiLock.LockVerdict(group, why));
        assertThat(shown.pods()).map(pod -> pod.state().name()).containsExactly(states.split(" ", -1));
    }

    @Test
    void onlyTheHolderOfALeaderLockHasAHandOverCommand() throws Exception {
        assertThat(new Scene("mode: Leader").at(0, "Following", "0").pods())
                .map(pod -> pod.node() + " " + pod.handOver())
                .containsExactly(
                        "127.0.0.1:4041 curl -X POST http://127.0.0.1:4041/v1/locks/pay/resign", "127.0.0.1:4040 null");
        assertThat(new Scene("mode: Shards, shards: 2").at(0, "0", "1").pods())
                .hasSize(2)
                .allMatch(pod -> pod.handOver() == null);
    }

    @Test
    void aShardThatLosesItsOwnerSixTimesInTenMinutesIsASuspect() throws Exception {
        var scene = new Scene("mode: Shards, shards: 2");
        for (int i = 0; i < 6; i++) {
            assertThat(scene.at(10 * i, "0", "1").verdict().why()).isNull();
            scene.at(10 * i + 7, "0", "Serving");
        }

        var shown = scene.at(60, "0", "1");

        assertThat(shown.verdict().why())
                .isEqualTo("shard 1 has lost an owner 6 times in 10 min, which points to a poison message");
        assertThat(shown.turns()).map(WebUiTerm::gapSeconds).containsExactly(null, null, 3L, 3L, 3L, 3L, 3L, 3L);
        assertThat(scene.at(610, "0", "1").verdict().why()).isNull();
    }

    private final class Scene {
        private final DeclaredLock lock;
        private final LockTermHistory turns;

        Scene(String spec) throws Exception {
            var file = Files.writeString(directory.resolve("lock.yaml"), """
                apiVersion: holdfast.dev/v1alpha1
                kind: DistributedLock
                metadata: {name: pay}
                spec: {leaseDuration: 10s, %s}
                """.formatted(spec));
            lock = DeclaredResources.read(List.of(file)).locks().getFirst();
            turns = new LockTermHistory(lock.spec());
        }

        WebUiLock at(int seconds, String... pods) {
            var seen = new ArrayList<ObservedPod>();
            for (int i = 0; i < pods.length; i++) {
                var name = "pod-" + i;
                seen.add(new ObservedPod(
                        name, new SidecarApiClient(4040 + i), !pods[i].equals("dead"), answer(name, pods[i], seconds)));
            }
            var now = Instant.ofEpochSecond(seconds);
            turns.updateFromPoll(
                    seen.stream()
                            .map(pod -> new PodLockState(pod.name(), "pay", pod.response()))
                            .toList(),
                    now);
            return new LockDiagnosis(lock, 3, turns, seen, Instant.EPOCH, now).toWebUiLock(List.of());
        }

        private @Nullable LockStateResponse answer(String pod, String state, int seconds) {
            if (Stream.of("dead", "silent").anyMatch(state::equals)) {
                return null;
            }
            if (!Character.isDigit(state.charAt(0))) {
                return new LockStateResponse(
                        "pay", state, false, null, Duration.ZERO, null, state.equals("NoQuorum") ? 1 : 3, null, false);
            }
            int slot = Integer.parseInt(state);
            long token = turns.currentTerms().stream()
                    .filter(turn -> turn.pod().equals(pod))
                    .mapToLong(TermLog.ObservedTerm::fencingToken)
                    .findAny()
                    .orElse(seconds + 1L);
            var shards = lock.spec().shards();
            return shards == null
                    ? new LockStateResponse("pay", "Leading", true, token, Duration.ZERO, pod, 3, slot, false)
                    : new LockStateResponse(
                            "pay",
                            "Serving",
                            false,
                            null,
                            Duration.ZERO,
                            null,
                            3,
                            null,
                            false,
                            shards,
                            List.of(new OwnedShard(slot, token, false)));
        }
    }
}
