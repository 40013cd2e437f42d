package dev.holdfast.sidecar.history;

import dev.holdfast.sidecar.history.History.Client;
import dev.holdfast.sidecar.history.History.Disturbance;
import dev.holdfast.sidecar.history.History.Effect;
import dev.holdfast.sidecar.history.History.Event;
import dev.holdfast.sidecar.history.History.Held;
import dev.holdfast.sidecar.history.History.Lease;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Finds the consistency rules that a recorded history violates. It uses only the history and the locks' settings. */
final class Checker {

    enum Rule {
        ONE_HOLDER("more applications hold a lock at once than allowed, without a hand-over"),
        ONE_WORKER("two workers of a pod have validity under one token at once"),
        PROMISE("a lock is handed over before validForMs has passed"),
        LOST_IN_TIME("an application that follows the events learns of a hand-over after the next holder has begun"),
        RISING_TOKENS("a fencing token is not above all earlier ones"),
        ACKNOWLEDGED_WRITES("a list that checks tokens has lost a write"),
        DELAY_AFTER_LOSS("lockDelay does not follow a vanished holder"),
        NO_DELAY_AFTER_RELEASE("lockDelay follows an orderly release"),
        HELD_AGAIN("a lock stays free after the last fault"),
        HELD_WITHOUT_CALLER("a key stays held although its caller hung up");

        private final String broken;

        Rule(String broken) {
            this.broken = broken;
        }
    }

    /** A lock's settings. A {@code maxHold} of zero means none. */
    record LockSettings(String mode, Duration lease, Duration lockDelay, Duration maxHold, int holders) {}

    record Violation(Rule rule, List<?> evidence) {
        @Override
        public String toString() {
            return evidence.stream()
                    .map(line -> "\n    " + line)
                    .collect(Collectors.joining("", rule + ", " + rule.broken + ":", "\n"));
        }
    }

    /** How late an expected event may be, because machines are busy. No safety rule depends on it. */
    static final Duration EVENT_DELAY_TOLERANCE = Duration.ofSeconds(5);

    /** If this many orderly releases have no quick successor, the cause is not a busy machine. */
    private static final int SLOW_SUCCESSOR_THRESHOLD = 8;

    /** One lease, with the first answer that reports it, and the answer that is valid the longest. */
    private record ObservedTerm(Held first, Held last) {

        ObservedTerm and(ObservedTerm other) {
            return new ObservedTerm(
                    first.at() <= other.first.at() ? first : other.first,
                    last.until() >= other.last.until() ? last : other.last);
        }

        Lease lease() {
            return first.lease();
        }

        String lock() {
            return lease().lock();
        }
    }

    private final Map<String, LockSettings> terms;
    private final Map<Class<?>, List<Event>> events;
    private final Map<String, List<Held>> answers;
    private final Map<Lease, Long> stopped;
    private final List<Held> beliefs;
    private final Map<Lease, ObservedTerm> observedTerms;
    private final List<Violation> violations = new ArrayList<>();

    private Checker(Map<String, LockSettings> terms, List<Event> events) {
        this.terms = terms;
        this.events = events.stream().collect(Collectors.groupingBy(Event::getClass));
        this.answers = all(Held.class)
                .collect(Collectors.groupingBy(held -> held.lease().lock()));
        this.stopped = all(History.Stopped.class)
                .collect(Collectors.toMap(History.Stopped::lease, History.Stopped::at, Math::min));
        this.beliefs = beliefs();
        this.observedTerms = beliefs.stream()
                .collect(Collectors.toMap(Held::lease, held -> new ObservedTerm(held, held), ObservedTerm::and));
    }

    /** Checks all rules. */
    static List<Violation> check(Map<String, LockSettings> terms, List<Event> events) {
        Checker checker = new Checker(terms, events);
        checker.checkMutualExclusion();
        checker.checkTokensIncrease();
        checker.checkWritesSurvive();
        checker.delaysAreKept();
        checker.locksAreHeldAgain();
        return checker.violations;
    }

    /** Checks only the rules that need some time after the last fault. */
    static List<Violation> checkLiveness(Map<String, LockSettings> terms, List<Event> events) {
        Checker checker = new Checker(terms, events);
        checker.locksAreHeldAgain();
        return checker.violations;
    }

    private <E extends Event> Stream<E> all(Class<E> kind) {
        return events.getOrDefault(kind, List.of()).stream().map(kind::cast);
    }

    /** The name of the declared lock, without key and slot. */
    private static String settings(String lock) {
        return lock.replaceFirst("[/#].*", "");
    }

    private boolean isDeclared(String lock) {
        int slot = lock.indexOf('#');
        return slot < 0 || Integer.parseInt(lock.substring(slot + 1)) < lockSettingsOf(lock).holders;
    }

    private LockSettings lockSettingsOf(String lock) {
        return Objects.requireNonNull(terms.get(settings(lock)));
    }

    /**
     * The answers that report a held lease, in the order of their arrival. Each one is valid until its client stops, at
     * the latest.
     */
    private List<Held> beliefs() {
        Map<Map.Entry<Client, Lease>, Long> lost = all(History.Lost.class)
                .collect(Collectors.toMap(
                        event -> Map.entry(event.client(), event.lease()), History.Lost::at, Math::min));
        return all(Held.class)
                .map(held -> {
                    long end = Math.min(
                            stopped.getOrDefault(held.lease(), Long.MAX_VALUE),
                            lost.getOrDefault(Map.entry(held.client(), held.lease()), Long.MAX_VALUE));
                    return new Held(
                            held.client(), held.lease(), held.requestedAt(), held.at(), Math.min(held.until(), end));
                })
                .filter(held -> held.at() < held.until())
                .sorted(Comparator.comparingLong(Held::at))
                .toList();
    }

    private void checkMutualExclusion() {
        Set<List<Object>> known = new HashSet<>();
        Map<String, List<Held>> open = new HashMap<>();
        for (Held next : beliefs) {
            if (!isDeclared(next.lease().lock())) {
                recordViolation(Rule.ONE_HOLDER, List.of("this slot does not exist", next));
            }
            List<Held> others = open.computeIfAbsent(next.lease().lock(), _ -> new ArrayList<>());
            others.removeIf(other -> other.until() <= next.at());
            for (Held other : others) {
                if (other.lease().equals(next.lease())) {
                    if (areTwoWorkers(other.client(), next.client())
                            && known.add(List.of(Rule.ONE_WORKER, next.lease()))) {
                        recordViolation(Rule.ONE_WORKER, collectEvidence(other, next));
                    }
                    continue;
                }
                boolean isLater = next.lease().token() > other.lease().token();
                Held earlier = isLater ? other : next;
                Held later = isLater ? next : other;
                Rule rule = ruleOfOverlap(earlier, later);
                if (known.add(List.of(rule, earlier.lease(), later.lease()))) {
                    recordViolation(rule, collectEvidence(earlier, later));
                }
            }
            others.add(next);
        }
    }

    private static boolean areTwoWorkers(Client one, Client other) {
        return one.isWorker() && other.isWorker() && !one.equals(other);
    }

    private Rule ruleOfOverlap(Held earlier, Held later) {
        boolean isHandedOver = lockSettingsOf(earlier.lease().lock()).maxHold.isPositive()
                || disturbances(observedTerm(earlier), later.at())
                        .anyMatch(done -> done.effect() == Effect.HANDOVER || done.effect() == Effect.UNHEALTHY);
        if (isHandedOver) {
            return earlier.client().followsEvents() ? Rule.LOST_IN_TIME : Rule.PROMISE;
        }
        return Rule.ONE_HOLDER;
    }

    private ObservedTerm observedTerm(Held held) {
        return Objects.requireNonNull(observedTerms.get(held.lease()));
    }

    /** The disturbances of the nodes and of a lease's pod, from one lease duration before the first answer on. */
    private Stream<Disturbance> disturbances(ObservedTerm tenure, long before) {
        long acquired = tenure.first.at() - lockSettingsOf(tenure.lock()).lease.toNanos();
        return all(Disturbance.class)
                .filter(done -> done.at() < before && done.until() >= acquired)
                .filter(done -> done.pod().isEmpty()
                        || done.pod().equals(tenure.first.client().pod()))
                .filter(done -> done.lock().isEmpty() || done.lock().equals(tenure.lock()));
    }

    private void checkTokensIncrease() {
        List<Held> byQuestion = all(Held.class)
                .sorted(Comparator.comparingLong(Held::requestedAt))
                .toList();
        List<Held> byAnswer =
                all(Held.class).sorted(Comparator.comparingLong(Held::at)).toList();
        Map<String, Held> largest = new HashMap<>();
        Map<Lease, String> pods = new HashMap<>();
        int answered = 0;
        for (Held held : byQuestion) {
            for (; byAnswer.get(answered).at() <= held.requestedAt(); answered++) {
                Held known = byAnswer.get(answered);
                largest.merge(
                        known.lease().lock(),
                        known,
                        (a, b) -> a.lease().token() < b.lease().token() ? b : a);
            }
            Held known = largest.get(held.lease().lock());
            String pod = pods.putIfAbsent(held.lease(), held.client().pod());
            if (known != null && known.lease().token() > held.lease().token()) {
                recordViolation(Rule.RISING_TOKENS, List.of(known, held));
            } else if (pod != null && !pod.equals(held.client().pod())) {
                recordViolation(Rule.RISING_TOKENS, List.of("the token belongs to " + pod, held));
            }
        }
    }

    private void checkWritesSurvive() {
        Map<String, Set<String>> kept = all(History.FinalContent.class)
                .collect(Collectors.toMap(History.FinalContent::lock, list -> new HashSet<>(list.entries())));
        all(History.Written.class)
                .filter(write ->
                        !kept.getOrDefault(write.lease().lock(), Set.of()).contains(write.entry()))
                .forEach(write -> recordViolation(Rule.ACKNOWLEDGED_WRITES, List.of(write)));
    }

    private void delaysAreKept() {
        Map<String, List<Long>> gaps = new TreeMap<>();
        List<ObservedTerm> inOrder = observedTerms.values().stream()
                .sorted(Comparator.comparing((ObservedTerm tenure) -> tenure.lock())
                        .thenComparingLong(tenure -> tenure.lease().token()))
                .toList();
        for (int i = 1; i < inOrder.size(); i++) {
            ObservedTerm before = inOrder.get(i - 1);
            ObservedTerm next = inOrder.get(i);
            long delay = lockSettingsOf(before.lock()).lockDelay.toNanos();
            if (delay == 0 || !before.lock().equals(next.lock())) {
                continue;
            }
            long gap = next.first.at() - before.last.until();
            EndKind endKind = end(before);
            if (endKind == EndKind.VANISHED && gap < delay) {
                recordViolation(Rule.DELAY_AFTER_LOSS, collectEvidence(before.last, next.first));
            } else if (endKind == EndKind.RELEASED || endKind == EndKind.HANDED_OVER) {
                gaps.computeIfAbsent(settings(before.lock()) + " " + endKind, _ -> new ArrayList<>())
                        .add(gap - delay);
            }
        }
        gaps.forEach((kind, late) -> {
            if (late.size() >= SLOW_SUCCESSOR_THRESHOLD && late.stream().allMatch(gap -> gap >= 0)) {
                recordViolation(Rule.NO_DELAY_AFTER_RELEASE, List.of(kind + ", each of " + late.size() + " times"));
            }
        });
    }

    private enum EndKind {
        RELEASED,
        HANDED_OVER,
        VANISHED,
        UNCERTAIN
    }

    private EndKind end(ObservedTerm tenure) {
        long until = tenure.last.until();
        // An answer promises less than a whole lease, but the client may renew the key until that has passed.
        long untilOfSidecar =
                tenure.last.at() + lockSettingsOf(tenure.lock()).lease.toNanos();
        boolean handsOver = disturbances(tenure, untilOfSidecar).anyMatch(done -> done.effect() == Effect.HANDOVER);
        boolean vanishes = all(History.Abandoned.class)
                        .anyMatch(event -> event.lease().equals(tenure.lease()))
                || disturbances(tenure, until)
                        .filter(done -> done.at() > tenure.first.at())
                        .anyMatch(done -> done.effect() == Effect.VANISHED || done.effect() == Effect.UNHEALTHY);
        if (stopped.getOrDefault(tenure.lease(), Long.MAX_VALUE) <= until) {
            return handsOver || vanishes ? EndKind.UNCERTAIN : EndKind.RELEASED;
        }
        return handsOver == vanishes ? EndKind.UNCERTAIN : vanishes ? EndKind.VANISHED : EndKind.HANDED_OVER;
    }

    private void locksAreHeldAgain() {
        long calm =
                all(History.FaultsEnded.class).mapToLong(Event::at).findFirst().orElse(Long.MAX_VALUE);
        if (calm == Long.MAX_VALUE) {
            return;
        }
        Map<String, Long> hungUp =
                all(History.HungUp.class).collect(Collectors.toMap(History.HungUp::lock, History.HungUp::at));
        answers.keySet().stream()
                .filter(lock -> !hungUp.containsKey(lock))
                .filter(lock -> !isHeldSoon(lock, calm, calm))
                .forEach(lock -> recordViolation(Rule.HELD_AGAIN, List.of(lock)));
        hungUp.forEach((lock, at) -> {
            if (!isHeldSoon(lock, at, Math.max(at, calm))) {
                recordViolation(Rule.HELD_WITHOUT_CALLER, List.of("%s, since %.3f s".formatted(lock, at / 1e9)));
            }
        });
    }

    private boolean isHeldSoon(String lock, long after, long soon) {
        LockSettings its = lockSettingsOf(lock);
        long latest =
                soon + its.lease.plus(its.lockDelay).plus(EVENT_DELAY_TOLERANCE).toNanos();
        return answers.getOrDefault(lock, List.of()).stream()
                .anyMatch(held -> held.requestedAt() >= after && held.at() <= latest);
    }

    private void recordViolation(Rule rule, List<?> story) {
        violations.add(new Violation(rule, story));
    }

    /** Two answers, and the disturbances of the first holder before the second one began. */
    private List<Event> collectEvidence(Held earlier, Held later) {
        return Stream.<Event>concat(Stream.of(earlier, later), disturbances(observedTerm(earlier), later.at()))
                .toList();
    }
}
