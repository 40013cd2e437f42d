package dev.holdfast.e2e;

import static java.util.Comparator.naturalOrder;

import dev.holdfast.e2e.WorkLog.Step;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Gatherers;
import java.util.stream.Stream;

/**
 * The activity of one lock's applications: their work steps, and the heartbeats that they log whether or not they work.
 */
record Timeline(WorkLog work, List<Heartbeat> heartbeats) {

    /** Steps are a tenth of a second apart. After a longer time than this, one is missing. */
    private static final Duration MIN_GAP = Duration.ofMillis(250);

    /** What a sidecar said when its application asked for the lock. */
    enum PollResult {
        GRANTED,
        REFUSED,
        UNANSWERED
    }

    /** @param started when this process of the application started */
    record Heartbeat(Instant at, String pod, Instant started, PollResult answer) {}

    /** Reads the lines of worker.sh, in any order. */
    static Timeline parse(List<String> lines, String lock) {
        return new Timeline(
                WorkLog.parse(lines.stream(), lock),
                lines.stream()
                        .map(line -> line.split(" ", -1))
                        .filter(words -> !words[1].equals(lock))
                        .map(words -> new Heartbeat(
                                time(words[0]),
                                words[3],
                                time(words[2]),
                                PollResult.valueOf(words[1].toUpperCase(Locale.ROOT))))
                        .sorted(Comparator.comparing(Heartbeat::at))
                        .toList());
    }

    private static Instant time(String microseconds) {
        return Instant.EPOCH.plus(Long.parseLong(microseconds), ChronoUnit.MICROS);
    }

    /** Keeps the steps of this period, and the last one before it. Keeps all signs, which tell when a process ended. */
    Timeline during(Instant from, Instant to) {
        return new Timeline(
                new WorkLog(work.since(from).steps().stream()
                        .filter(step -> !step.at().isAfter(to))
                        .toList()),
                heartbeats);
    }

    List<Heartbeat> heartbeatsOf(String pod) {
        return heartbeats.stream()
                .filter(heartbeat -> heartbeat.pod.equals(pod))
                .toList();
    }

    /** The sum of all pauses, and at least the longest time between two steps. */
    Duration totalDowntime() {
        Duration sum = gaps().map(gap ->
                        Duration.between(gap.getFirst().at(), gap.getLast().at()))
                .filter(length -> length.compareTo(MIN_GAP) > 0)
                .reduce(Duration.ZERO, Duration::plus);
        return Stream.of(sum, work.longestGap()).max(naturalOrder()).orElseThrow();
    }

    /**
     * The longest gap without what its event itself took. It counts from the end of the process that worked before, if
     * that ended in the gap, and from the start of the process that works next.
     */
    Duration longestGapBeyondTheEvent() {
        return gaps().map(gap -> beyondTheEvent(gap.getFirst(), gap.getLast()))
                .max(naturalOrder())
                .orElseThrow();
    }

    private Duration beyondTheEvent(Step before, Step after) {
        Duration whole = Duration.between(before.at(), after.at());
        if (whole.compareTo(MIN_GAP) <= 0) {
            return whole;
        }
        Instant from = Stream.of(before.at(), endOfProcess(before), startOfProcess(after))
                // A process that works gives a sign just before each step, which is not its end.
                .filter(time -> !time.isAfter(after.at()))
                .filter(time -> !time.equals(heartbeatBefore(after).at))
                .max(naturalOrder())
                .orElseThrow();
        return Duration.between(from, after.at());
    }

    /** The last sign of the process that did this step. */
    Instant endOfProcess(Step step) {
        Instant started = startOfProcess(step);
        return heartbeatsOf(step.leader().pod()).stream()
                .filter(heartbeat -> heartbeat.started.equals(started))
                .toList()
                .getLast()
                .at;
    }

    private Instant startOfProcess(Step step) {
        return heartbeatBefore(step).started;
    }

    private Heartbeat heartbeatBefore(Step step) {
        return heartbeatsOf(step.leader().pod()).stream()
                .filter(heartbeat -> !heartbeat.at.isAfter(step.at()))
                .toList()
                .getLast();
    }

    /** The longest time between two answers to one process of a pod, if it asked in vain between them. */
    Duration longestSidecarOutage(String pod, Instant from, Instant to) {
        Duration longest = Duration.ZERO;
        Optional<Heartbeat> answered = Optional.empty();
        boolean hasAskedInVain = false;
        for (Heartbeat heartbeat : heartbeatsOf(pod)) {
            hasAskedInVain |= heartbeat.answer == PollResult.UNANSWERED;
            Optional<Heartbeat> last = answered.filter(it -> it.started.equals(heartbeat.started));
            if (hasAskedInVain && last.isPresent() && heartbeat.at.isAfter(from) && !heartbeat.at.isAfter(to)) {
                longest = Stream.of(longest, Duration.between(last.get().at, heartbeat.at))
                        .max(naturalOrder())
                        .orElseThrow();
            }
            if (heartbeat.answer != PollResult.UNANSWERED) {
                answered = Optional.of(heartbeat);
                hasAskedInVain = false;
            }
        }
        return longest;
    }

    private Stream<List<Step>> gaps() {
        return work.steps().stream().gather(Gatherers.windowSliding(2));
    }

    @Override
    public String toString() {
        return work + (heartbeats.isEmpty() ? ", no sign of life" : ", last " + heartbeats.getLast());
    }
}
