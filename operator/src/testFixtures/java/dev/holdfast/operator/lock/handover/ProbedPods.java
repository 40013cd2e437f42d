package dev.holdfast.operator.lock.handover;

import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;

/**
 * Simulates an exposed lock with random settings, where the result of each pod's readiness probe depends on the pod's
 * terms as holder.
 */
final class ProbedPods {

    private static final int PERIOD_SECONDS = 5;

    /** Of a pod that has never held the lock. */
    private static final int NEVER_HELD = -1_000_000;

    interface Probe {
        /** The seconds count from when the pod acquired or released the lock. */
        boolean passes(boolean holds, int seconds);
    }

    final ContestedLock lock;
    final int slots;
    final Map<String, Probe> probes = new TreeMap<>();
    private final Map<String, Boolean> ready = new HashMap<>();
    private final Map<String, Integer> changed = new HashMap<>();
    private List<String> holders = List.of();
    private int second;

    /** @param hasOtherCauses whether ranks, cordons and revisions differ */
    ProbedPods(Random random, boolean hasOtherCauses, Probe probe) {
        slots = random.nextInt(3) == 0 ? 3 : 1;
        lock = new ContestedLock(
                "exposure: {readinessGate: Holder}, " + (slots == 1 ? ContestedLock.ZONES : "holders: " + slots));
        int pods = slots + random.nextInt(1, 4);
        for (int i = 0; i < pods; i++) {
            String pod = "p" + i;
            if (hasOtherCauses) {
                lock.add(pod, "" + "abc".charAt(random.nextInt(3)), random.nextInt(1, 3));
                lock.cordon(pod, random.nextInt(3) == 0);
            } else {
                lock.add(pod, "a");
            }
            probes.put(pod, probe);
        }
        run(Duration.ofMinutes(1));
        for (int slot = 0; slot < slots; slot++) {
            lock.acquire("p" + slot, slot);
        }
    }

    /** The operator plans when a pod changes, or when its last plan says so. Returns the number of hand-overs. */
    int run(Duration time) {
        int before = lock.requestedHandovers.size();
        Instant next = Instant.MIN;
        for (long end = second + time.toSeconds(); second < end; second += PERIOD_SECONDS) {
            if (probe() || !next.isAfter(lock.now())) {
                Succession plan = lock.run(Duration.ZERO).plan();
                next = plan.nextHandoverDueTime().orElse(Instant.MAX);
                onHolders(plan.pods().leases().stream()
                        .map(heldLease -> plan.holder(heldLease).name())
                        .toList());
            }
            lock.advanceClock(Duration.ofSeconds(PERIOD_SECONDS));
        }
        return lock.requestedHandovers.size() - before;
    }

    List<String> holders() {
        return holders;
    }

    boolean areHoldersReady() {
        return holders.stream().map(ready::get).toList().equals(Collections.nCopies(slots, true));
    }

    private void onHolders(List<String> present) {
        probes.keySet().stream()
                .filter(pod -> holders.contains(pod) != present.contains(pod))
                .forEach(pod -> changed.put(pod, second));
        holders = present;
    }

    /** Returns whether a pod has changed. */
    private boolean probe() {
        boolean hasChanged = false;
        for (var entry : probes.entrySet()) {
            String pod = entry.getKey();
            boolean passes =
                    entry.getValue().passes(holders.contains(pod), second - changed.getOrDefault(pod, NEVER_HELD));
            if (!Boolean.valueOf(passes).equals(ready.put(pod, passes))) {
                lock.ready(pod, passes);
                hasChanged = true;
            }
        }
        return hasChanged;
    }
}
