package dev.holdfast.conformance;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Checks mutual exclusion by finding overlapping work in the workers' logs, without relying on a sidecar or a client.
 */
final class OverlapChecker {
    private OverlapChecker() {}

    /** Under each fence, all work of a token must have stopped before work of a greater one starts, and no token works twice at once. */
    static List<String> findOverlaps(List<Driver.Entry> log) {
        List<String> found = new ArrayList<>();
        Map<String, Driver.Entry> last = new HashMap<>();
        log.stream()
                .filter(entry -> entry.event().matches("start|stop"))
                .sorted(Comparator.comparingLong(Driver.Entry::number).thenComparingLong(Driver.Entry::atMillis))
                .forEach(entry -> {
                    Driver.Entry before = last.put(entry.name(), entry);
                    if (before != null
                            && entry.event().equals("start")
                            && (before.event().equals("start") || before.atMillis() > entry.atMillis())) {
                        found.add("overlap: " + before + " and " + entry);
                    }
                });
        return found;
    }
}
