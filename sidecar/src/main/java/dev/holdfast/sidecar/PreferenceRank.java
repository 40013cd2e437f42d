package dev.holdfast.sidecar;

import dev.holdfast.contract.Preference;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.IntConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Computes this pod's rank for one lock by matching its labels against the lock's spec.prefer. Not thread-safe. */
final class PreferenceRank {

    private static final Logger log = LoggerFactory.getLogger("config");
    private static final int NONE = -1;

    private final String lock;
    private final IntConsumer onRank;
    private List<Map<String, String>> prefer = List.of();
    private Optional<Map<String, String>> labels = Optional.empty();
    private int rank = NONE;
    private boolean hasWarned;

    /**
     * Creates an instance that has no rank until the first call of {@link #onPrefer}.
     *
     * @param onRank receives the first rank and each later change
     */
    PreferenceRank(String lock, IntConsumer onRank) {
        this.lock = lock;
        this.onRank = onRank;
    }

    /**
     * Updates the rank after the pod's labels have changed.
     *
     * @param now the pod's labels; empty if no labels file is mounted
     */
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
