package dev.holdfast.contract;

import java.util.List;
import java.util.Map;

/** The rule of a lock's {@code prefer}, on which sidecars and the operator must agree. */
public final class Preference {

    /** Each further entry would make a take-over by the last pods longer. */
    public static final int MOST_ENTRIES = 4;

    private Preference() {}

    /**
     * A pod's rank, from 0 for the best: the first entry whose labels it has all. Pods that match none come last, so
     * without entries all pods have rank 0.
     */
    public static int rank(List<Map<String, String>> prefer, Map<String, String> labels) {
        int rank = 0;
        while (rank < prefer.size()
                && !labels.entrySet().containsAll(prefer.get(rank).entrySet())) {
            rank++;
        }
        return Math.min(rank, MOST_ENTRIES);
    }
}
