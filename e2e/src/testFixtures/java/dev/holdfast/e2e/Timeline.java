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
record Timeline(WorkLog work, List<Sign> signs) {

    /** Steps are a tenth of a second apart. After a longer time than this, one is missing. */
    private static final Duration PAUSE = Duration.ofMillis(250);

    /** What a sidecar said when its application asked for the lock. */
    enum Answer {
        GRANTED,
        REFUSED,
        UNANSWERED
    }

    /** @param started when this process of the application started */
    record Sign(Instant at, String pod, Instant started, Answer answer) {}

    /** Reads the lines of worker.sh, in any order. */
    static Timeline parse(List<String> lines, String lock) {
        return new Timeline(
                WorkLog.parse(lines.stream(), lock),
                lines.stream()
                        .map(line -> line.split(" ", -1))
                        .filter(words -> !words[1].equals(lock))
                        .map(words -> new Sign(
                                time(words[0]),
                                words[3],
                                time(words[2]),
                                Answer.valueOf(words[1].toUpperCase(Locale.ROOT))))
                        .sorted(Comparator.comparing(Sign::at))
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
                signs);
    }

    List<Sign> signsOf(String pod) {
        return signs.stream().filter(sign -> sign.pod.equals(pod)).toList();
    }

    /** The sum of all pauses, and at least the longest time between two steps. */
    Duration withoutWork() {
        Duration sum = gaps().map(gap ->
                        Duration.between(gap.getFirst().at(), gap.getLast().at()))
                .filter(length -> length.compareTo(PAUSE) > 0)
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
        if (whole.compareTo(PAUSE) <= 0) {
            return whole;
        }
        Instant from = Stream.of(before.at(), endOfProcess(before), startOfProcess(after))
                // A process that works gives a sign just before each step, which is not its end.
                .filter(time -> !time.isAfter(after.at()))
                .filter(time -> !time.equals(signBefore(after).at))
                .max(naturalOrder())
                .orElseThrow();
        return Duration.between(from, after.at());
    }

    /** The last sign of the process that did this step. */
    Instant endOfProcess(Step step) {
        Instant started = startOfProcess(step);
        return signsOf(step.by().pod()).stream()
                .filter(sign -> sign.started.equals(started))
                .toList()
                .getLast()
                .at;
    }

    private Instant startOfProcess(Step step) {
        return signBefore(step).started;
    }

    private Sign signBefore(Step step) {
        return signsOf(step.by().pod()).stream()
                .filter(sign -> !sign.at.isAfter(step.at()))
                .toList()
                .getLast();
    }

    /** The longest time between two answers to one process of a pod, if it asked in vain between them. */
    Duration longestWithoutAnswers(String pod, Instant from, Instant to) {
        Duration longest = Duration.ZERO;
        Optional<Sign> answered = Optional.empty();
        boolean hasAskedInVain = false;
        for (Sign sign : signsOf(pod)) {
            hasAskedInVain |= sign.answer == Answer.UNANSWERED;
            Optional<Sign> last = answered.filter(it -> it.started.equals(sign.started));
            if (hasAskedInVain && last.isPresent() && sign.at.isAfter(from) && !sign.at.isAfter(to)) {
                longest = Stream.of(longest, Duration.between(last.get().at, sign.at))
                        .max(naturalOrder())
                        .orElseThrow();
            }
            if (sign.answer != Answer.UNANSWERED) {
                answered = Optional.of(sign);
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
        return work + (signs.isEmpty() ? ", no sign of life" : ", last " + signs.getLast());
    }
}
