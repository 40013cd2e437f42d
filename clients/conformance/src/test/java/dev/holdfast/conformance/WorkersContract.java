package dev.holdfast.conformance;

import static dev.holdfast.conformance.LanguageClients.SHARDS;
import static java.time.Duration.ZERO;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.conformance.Driver.Call;
import dev.holdfast.conformance.Driver.Entry;
import dev.holdfast.conformance.LanguageClients.Language;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A lock follows the process that works. Each scenario also fails if any work has overlapped. */
abstract class WorkersContract extends Scenarios {
    private static final List<String> KINDS = List.of("leader", "shards");

    /** No response gives more validity. */
    private static final Duration LONGEST_VALIDITY = Duration.ofSeconds(10);

    /** By then, each worker has polled. */
    private static final Duration LONGEST_POLL = Duration.ofMillis(3500);

    /** Runs in the middle of each scenario, in all languages at once. */
    abstract void disturb() throws Exception;

    /** Whether the replacement of a crashed process may have this token, given those of the crashed process. */
    boolean isTokenOfReplacement(long token, List<Long> crashed) {
        return token > Collections.max(crashed);
    }

    private List<Holder> holders(Language each, Driver process, String behavior) {
        return KINDS.stream().map(kind -> holder(each, process, kind, behavior)).toList();
    }

    private static List<Call> standbys(Language each, Driver process) {
        return KINDS.stream()
                .map(kind -> process.call(kind, each.lock(kind), "hold", ZERO))
                .toList();
    }

    @Test
    void eachTermHasOneOfThreeProcessesInEachPod() {
        bed.run(each -> {
            List<Driver> processes =
                    List.of(each.startInA(), each.startInA(), each.start(bed.b.baseUrl()), each.start(bed.b.baseUrl()));
            List<Holder> first = holders(each, each.a(), "hold");
            List<Call> calls = new ArrayList<>(first.stream().map(Holder::call).toList());
            calls.addAll(standbys(each, processes.get(0)));
            calls.addAll(standbys(each, processes.get(1)));
            disturb();
            Thread.sleep(LONGEST_POLL);
            assertUninterrupted(first);
            assertThat(Call.running(calls)).hasSize(1 + SHARDS);

            for (Driver process : List.of(each.b(), processes.get(2), processes.get(3))) {
                calls.addAll(standbys(each, process));
            }
            KINDS.forEach(kind -> handOver(bed.a, each.lock(kind)));
            first.forEach(holder -> holder.await("stop"));
            awaitRunning(calls, 1 + SHARDS);
        });
    }

    @Test
    void replacementOfACrashedProcessGetsGreaterTokens() {
        bed.run(each -> {
            Driver crashing = each.startInA();
            Driver replacement = each.startInA();
            List<Holder> holders = holders(each, crashing, "hold");
            List<Entry> before = Call.running(holders.stream().map(Holder::call).toList());
            List<Call> waiting = standbys(each, each.a());
            disturb();
            Thread.sleep(1500); // A client connects again after a second.

            crashing.halt("KILL");
            Thread.sleep(300); // A real replacement needs longer to start.

            List<Long> crashed = before.stream().map(Entry::number).toList();
            List<Call> calls = new ArrayList<>(waiting);
            calls.addAll(standbys(each, replacement));
            assertThat(awaitRunning(calls, 1 + SHARDS))
                    .allMatch(start -> isTokenOfReplacement(start.number(), crashed));
        });
    }

    @ParameterizedTest
    @ValueSource(strings = {"its own pod", "another pod"})
    void frozenProcessIsReplacedWithinItsLeaseFrom(String pod) {
        bed.run(each -> {
            leadOnceInB(each);
            Driver frozen = each.startInA();
            List<Holder> holders = holders(each, frozen, "hold");
            List<Call> standbys = standbys(each, pod.equals("another pod") ? each.b() : each.a());
            awaitRunning(standbys, pod.equals("another pod") ? SHARDS / 2 : 0);
            bed.injectRecoverableFault(() -> {});

            long frozenAt = frozen.halt("STOP");
            disturb();

            assertThat(awaitRunning(standbys, 1 + SHARDS))
                    .allMatch(start ->
                            start.atMillis() < frozenAt + lease().plusSeconds(2).toMillis());
            assertThat(Call.running(standbys.subList(0, 1)).getFirst().number())
                    .isGreaterThan(holders.getFirst().token());
            frozen.signal("CONT");
            holders.forEach(holder -> holder.await("stop"));
        });
    }

    @ParameterizedTest
    @ValueSource(strings = {"throw", "return"})
    void podWhoseWorkHasEndedLeavesTheLockToOneThatWaits(String behavior) {
        bed.run(each -> {
            Holder ended = holder(each, "leader", behavior);
            ended.call().result();
            Holder rival = ended.rival();
            rival.await("start");
            disturb();

            handOver(bed.b, each.lock("leader"));

            rival.call().await("start", 2);
        });
    }

    @Test
    void handOverWaitsForAStepThatOutlastsTheValidity() {
        Duration validity = lease().compareTo(LONGEST_VALIDITY) < 0 ? lease() : LONGEST_VALIDITY;
        bed.run(each -> {
            List<Holder> holders = holders(
                    each, each.startInA(), Long.toString(validity.plusSeconds(3).toMillis()));
            bed.injectRecoverableFault(() -> {});
            List<Holder> rivals = rivals(holders);
            KINDS.forEach(kind -> handOver(bed.a, each.lock(kind)));
            disturb();

            rivals.forEach(rival -> rival.call().await("start", 1));
            holders.forEach(holder -> holder.await("stop"));
        });
    }

    /** A later worker would continue a term at once if the end of one call had counted for the others. */
    @Order(RUN_LAST_ORDER)
    @Test
    void callsOfOneProcessEndOneByOneAndCrashTogether() throws Exception {
        replacePods(lease(), 3 * bed.count());
        bed.b.terminate();
        AtomicInteger languages = new AtomicInteger();
        bed.run(each -> {
            int first = 3 * languages.getAndIncrement();
            Driver crashing = each.startInA();
            List<Call> calls = new ArrayList<>();
            for (int i = first; i < first + 3; i++) {
                calls.add(crashing.call("leader", "election-" + i, "hold", ZERO));
                calls.getLast().await("start", 1);
            }
            long lastToken = calls.getLast().entries("start").getFirst().number();
            disturb();
            Thread.sleep(1500); // A client connects again after a second.

            assertThat(crashing.call("leader", "unknown", "hold", ZERO).result())
                    .isEqualTo("refused");
            calls.getFirst().cancel().result();
            List<Call> later = lead(each, IntStream.of(first, first + 1));
            later.getFirst().await("start", 1);
            Thread.sleep(LONGEST_POLL);
            assertThat(Call.running(calls)).hasSize(2);
            assertThat(Call.running(later)).hasSize(1);

            crashing.halt("KILL");
            Thread.sleep(300); // A real replacement needs longer to start.

            assertThat(awaitRunning(lead(each, IntStream.of(first + 2)), 1))
                    .singleElement()
                    .matches(start -> isTokenOfReplacement(start.number(), List.of(lastToken)));
        });
    }

    /** Each process runs all fifty, and leads some of them. */
    @Order(RUN_LAST_ORDER)
    @Test
    void fiftyElectionsNeedTwentyPollsASecondAtMost() throws Exception {
        int elections = 50;
        int seconds = 10;
        replacePods(lease(), elections);
        bed.b.terminate();
        AtomicInteger languages = new AtomicInteger();
        bed.run(each -> {
            int own = languages.getAndIncrement();
            List<Call> leading = lead(each, IntStream.range(0, elections).filter(i -> i % bed.count() == own));
            awaitRunning(leading, leading.size());
            disturb();
            awaitRunning(leading, leading.size());
            bed.injectRecoverableFault(() -> {});
            Thread.sleep(1500); // A client connects again after a second.
            List<String> requests = new CopyOnWriteArrayList<>();
            each.proxy().requestFilter = (head, body) -> {
                requests.add(head + body);
                return body;
            };
            lead(each, IntStream.range(0, elections).filter(i -> i % bed.count() != own));
            Thread.sleep(LONGEST_POLL);
            int before = requests.size();

            Thread.sleep(Duration.ofSeconds(seconds));
            List<String> counted = requests.stream().skip(before).toList();

            assertThat(count(counted, "Holdfast-Worker|\"worker\"")).isBetween((long) elections, 20L * seconds);
            assertThat(count(counted, "Holdfast-Tokens|fencingToken"))
                    .as("the share of its leaders")
                    .isBetween((long) leading.size(), 20L * seconds * leading.size() / elections);
            assertThat(counted).as("shared requests").hasSizeLessThanOrEqualTo(2 * seconds);
            assertThat(count(requests, "/events")).as("further streams").isZero();
        });
    }

    private static long count(List<String> requests, String pattern) {
        return Pattern.compile(pattern)
                .matcher(String.join("\n", requests))
                .results()
                .count();
    }

    private static List<Call> lead(Language each, IntStream elections) {
        return elections
                .mapToObj(i -> each.a().call("leader", "election-" + i, "hold", ZERO))
                .toList();
    }
}
