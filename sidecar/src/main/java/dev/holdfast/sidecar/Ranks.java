package dev.holdfast.sidecar;

import dev.holdfast.contract.Preference;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.ObjIntConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** This pod's rank for each lock, from its labels and the lock's {@code prefer}. Not thread-safe. */
final class Ranks {

    private static final Logger log = LoggerFactory.getLogger("config");

    private final ObjIntConsumer<String> onRank;
    private final Map<String, List<Map<String, String>>> preferences = new HashMap<>();
    private final Map<String, Integer> ranks = new HashMap<>();
    private Optional<Map<String, String>> labels = Optional.empty();
    private boolean hasWarned;

    /** @param onRank receives the name of a lock, and this pod's first or changed rank for it */
    Ranks(ObjIntConsumer<String> onRank) {
        this.onRank = onRank;
    }

    /** @param now empty if the pod has no file with its labels */
    void onLabels(Optional<Map<String, String>> now) {
        labels = now;
        preferences.forEach(this::rank);
    }

    void onPrefer(String lock, List<Map<String, String>> prefer) {
        preferences.put(lock, prefer);
        rank(lock, prefer);
    }

    private void rank(String lock, List<Map<String, String>> prefer) {
        if (labels.isEmpty() && !prefer.isEmpty() && !hasWarned) {
            hasWarned = true;
            log.atWarn()
                    .addKeyValue("lock", lock)
                    .log(
                            "this pod has no file with its labels, so it comes last for prefer; restart the workload's pods to mount it");
        }
        int rank = Preference.rank(prefer, labels.orElse(Map.of()));
        Integer before = ranks.put(lock, rank);
        if (before == null || before != rank) {
            onRank.accept(lock, rank);
            if (before != null || !prefer.isEmpty()) {
                log.atInfo()
                        .addKeyValue("lock", lock)
                        .addKeyValue("rank", rank)
                        .log("this pod has a new rank for prefer; 0 is the best");
            }
        }
    }
}
