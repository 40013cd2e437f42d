package dev.holdfast.sidecar;

import dev.holdfast.contract.Preference;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.IntConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** This pod's rank for one lock, from its labels and the lock's {@code prefer}. Not thread-safe. */
final class PreferenceRank {

    private static final Logger log = LoggerFactory.getLogger("config");
    private static final int NONE = -1;

    private final String lock;
    private final IntConsumer onRank;
    private List<Map<String, String>> prefer = List.of();
    private Optional<Map<String, String>> labels = Optional.empty();
    private int rank = NONE;
    private boolean hasWarned;

    /** @param onRank receives the first rank after {@link #onPrefer}, and each change */
    PreferenceRank(String lock, IntConsumer onRank) {
        this.lock = lock;
        this.onRank = onRank;
    }

    /** @param now empty if the pod has no file with its labels */
    void onLabels(Optional<Map<String, String>> now) {
        labels = now;
        if (rank != NONE) {
            onPrefer(prefer);
        }
    }

    void onPrefer(List<Map<String, String>> now) {
        prefer = now;
        if (labels.isEmpty() && !prefer.isEmpty() && !hasWarned) {
            hasWarned = true;
            log.atWarn()
                    .addKeyValue("lock", lock)
                    .log(
                            "this pod has no file with its labels, so it comes last for spec.prefer; restart the workload's pods to mount it");
        }
        int before = rank;
        rank = Preference.rank(prefer, labels.orElse(Map.of()));
        if (before != rank) {
            onRank.accept(rank);
            if (before != NONE || !prefer.isEmpty()) {
                log.atInfo()
                        .addKeyValue("lock", lock)
                        .addKeyValue("rank", rank)
                        .log("this pod has a new rank for spec.prefer; 0 is the best");
            }
        }
    }
}
