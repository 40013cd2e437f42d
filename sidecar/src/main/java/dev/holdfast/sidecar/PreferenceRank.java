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
    private static final int NO_RANK = -1;

    private final String lock;
    private final IntConsumer onRankChanged;
    private List<Map<String, String>> preferredLabels = List.of();
    private Optional<Map<String, String>> podLabels = Optional.empty();
    private int rank = NO_RANK;
    private boolean hasWarnedOfMissingLabels;

    /**
     * Creates an instance that has no rank until the first call of {@link #setPreferredLabels}.
     *
     * @param onRankChanged receives the first rank and each later change
     */
    PreferenceRank(String lock, IntConsumer onRankChanged) {
        this.lock = lock;
        this.onRankChanged = onRankChanged;
    }

    /**
     * Updates the rank after the pod's labels have changed.
     *
     * @param updated the pod's labels; empty if no labels file is mounted
     */
    void setLabels(Optional<Map<String, String>> updated) {
        podLabels = updated;
        if (rank != NO_RANK) {
            setPreferredLabels(preferredLabels);
        }
    }

    void setPreferredLabels(List<Map<String, String>> updated) {
        preferredLabels = updated;
        if (podLabels.isEmpty() && !preferredLabels.isEmpty() && !hasWarnedOfMissingLabels) {
            hasWarnedOfMissingLabels = true;
            log.atWarn()
                    .addKeyValue("lock", lock)
                    .log(
                            "this pod has no file with its labels, so it comes last for spec.prefer; restart the workload's pods to mount it");
        }
        int before = rank;
        rank = Preference.rank(preferredLabels, podLabels.orElse(Map.of()));
        if (before != rank) {
            onRankChanged.accept(rank);
            if (before != NO_RANK || !preferredLabels.isEmpty()) {
                log.atInfo()
                        .addKeyValue("lock", lock)
                        .addKeyValue("rank", rank)
                        .log("this pod has a new rank for spec.prefer; 0 is the best");
            }
        }
    }
}
