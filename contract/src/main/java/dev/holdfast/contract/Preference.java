package dev.holdfast.contract;

import java.util.List;
import java.util.Map;

/** Ranks pods by a lock's {@code prefer} list. Sidecars and the operator must compute the same rank. */
public final class Preference {

    /**
     * The maximum number of entries in {@code prefer}. Each additional entry would delay a takeover by the least
     * preferred pods.
     */
    public static final int MAX_ENTRIES = 4;

    private Preference() {}

    /**
     * Returns a pod's rank, where 0 is best: the index of the first entry that the pod matches. A pod matches an entry
     * if it has all of that entry's labels. Pods that match no entry come last, so with an empty list all pods have
     * rank 0.
     */
    public static int rank(List<Map<String, String>> prefer, Map<String, String> labels) {
        int rank = 0;
        while (rank < prefer.size()
                && !labels.entrySet().containsAll(prefer.get(rank).entrySet())) {
            rank++;
        }
        return Math.min(rank, MAX_ENTRIES);
    }
}
