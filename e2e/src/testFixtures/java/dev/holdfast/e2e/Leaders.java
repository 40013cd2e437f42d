package dev.holdfast.e2e;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The pods that led, or wrote, one after another. A pod that leads again with a new token is listed again. */
record Leaders(List<Leader> inOrder) {

    /** Describes assertions about two holders. It sets their failures apart from timeouts in the reports. */
    static final String VIOLATION_LABEL = "BROKEN GUARANTEE";

    /** A pod that says that it leads, and its fencing token. */
    record Leader(String pod, long token) {}

    /**
     * Removes repetitions.
     *
     * @param seen the leaders in the order in which they were seen
     */
    static Leaders of(List<Leader> seen) {
        List<Leader> leaders = new ArrayList<>();
        seen.forEach(leader -> {
            if (leaders.isEmpty() || !leaders.getLast().equals(leader)) {
                leaders.add(leader);
            }
        });
        return new Leaders(List.copyOf(leaders));
    }

    /**
     * Returns the broken guarantees: a leader without a token, a token of two pods, and a token below an earlier one.
     */
    List<String> violations() {
        List<String> violations = new ArrayList<>();
        Map<Long, String> pods = new HashMap<>();
        Leader greatest = new Leader("", 0);
        for (Leader leader : inOrder) {
            if (leader.token() <= 0) {
                violations.add("leads without a token: " + leader);
            }
            String other = pods.putIfAbsent(leader.token(), leader.pod());
            if (other != null && !other.equals(leader.pod())) {
                violations.add("one token, two pods: " + leader + " and " + other);
            }
            if (leader.token() < greatest.token()) {
                violations.add("a token fell: " + leader + " after " + greatest);
            } else {
                greatest = leader;
            }
        }
        return violations;
    }
}
