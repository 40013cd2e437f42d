package dev.holdfast.operator.lock.status;

import dev.holdfast.contract.LockFile;
import dev.holdfast.crds.DistributedLockSpec;
import dev.holdfast.crds.DistributedLockStatus;
import dev.holdfast.crds.DistributedLockStatus.Holder;
import dev.holdfast.crds.DistributedLockStatus.TermRecord;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Merges the current holders of a lock into its history of terms. The status is the only state, so any replica of the
 * operator can continue where another stopped. The merge is idempotent, so an unchanged lock causes no write.
 */
public final class LockHistory {

    private final List<TermRecord> terms;
    private final List<Holder> previousHolders;
    private final TermEndReasons endReasons;

    private LockHistory(List<TermRecord> previousTerms, List<Holder> previousHolders, TermEndReasons endReasons) {
        this.terms = new ArrayList<>(previousTerms);
        this.previousHolders = previousHolders;
        this.endReasons = endReasons;
    }

    /**
     * Computes the history for the next status.
     *
     * @param previousTerms the history in the previous status
     * @param previousHolders the holders in the previous status
     * @param holders the current holders
     */
    public static List<TermRecord> nextHistory(
            List<TermRecord> previousTerms,
            List<Holder> previousHolders,
            List<Holder> holders,
            TermEndReasons endReasons) {
        LockHistory history = new LockHistory(previousTerms, previousHolders, endReasons);
        if (previousTerms.isEmpty()) {
            history.recordTermStarts(previousHolders); // An older operator writes holders, but no history.
        }
        history.recordTermStarts(holders);
        history.recordTermEnds(holders);
        history.trim();
        return List.copyOf(history.terms);
    }

    /**
     * Returns the holders that have newly acquired the lock, which means that no earlier status has shown their lease.
     * Leases are compared by token, because a sidecar that resumes a lease reports a new time but the same token. The
     * first two arguments are the history and the holders of the previous status.
     */
    static List<Holder> newlyAcquiredHolders(
            List<TermRecord> previousTerms, List<Holder> previousHolders, List<Holder> holders) {
        return holders.stream()
                .filter(current -> previousHolders.stream().noneMatch(old -> isTermOf(current, runningTerm(old, ""))))
                .filter(current -> !isLeaseInHistory(current, previousTerms))
                .toList();
    }

    /** Whether the history has a term for this holder's lease. The token 0 means unknown, and never matches. */
    private static boolean isLeaseInHistory(Holder holder, List<TermRecord> terms) {
        return holder.fencingToken() != 0 && terms.stream().anyMatch(term -> isTermOf(holder, term));
    }

    private void recordTermStarts(List<Holder> holders) {
        int slots = endReasons.isSharded() ? LockFile.MAX_SHARDS : DistributedLockSpec.MAX_HOLDERS;
        holders.stream()
                // Skip out-of-range slots, because a pod can report any slot number.
                .filter(holder -> slotOrZero(holder.slot()) < slots)
                .sorted(Comparator.comparing(holder -> endReasons.parseTimeOrNow(holder.since())))
                .forEach(this::recordTermStarts);
    }

    private void recordTermStarts(Holder holder) {
        int last = lastTermIndexInSlot(slotOrZero(holder.slot()));
        if (last >= 0 && isTermOf(holder, terms.get(last))) {
            // The term continues. It may have appeared to end before a restarted sidecar resumed the lease.
            terms.set(last, runningTerm(holder, terms.get(last).since()));
            return;
        }
        if (isLeaseInHistory(holder, terms)) {
            // This lease has already been superseded. Its pod still reports it, and looks like the holder again only
            // because the successor is gone.
            return;
        }
        Instant since = endReasons.parseTimeOrNow(holder.since());
        if (last >= 0) {
            TermRecord previous = terms.get(last);
            if (previous.ended() == null) {
                previous = endReasons.endTerm(previous, previousHolderOf(previous), Optional.of(since));
                terms.set(last, previous);
            }
            // The terms of a slot must not overlap, even if the clocks of two Kubernetes nodes differ.
            Instant free = endReasons.parseTimeOrNow(previous.until());
            since = since.isBefore(free) ? free : since;
        }
        terms.add(runningTerm(holder, since.toString()));
    }

    private void recordTermEnds(List<Holder> holders) {
        terms.replaceAll(term -> {
            if (term.ended() != null) {
                return endReasons.correctEndReasonIfPodReportedRelease(term);
            }
            return holders.stream().anyMatch(holder -> isTermOf(holder, term))
                    ? term
                    : endReasons.endTerm(term, previousHolderOf(term), Optional.empty());
        });
    }

    /**
     * Trims the history to its size limit by removing the terms that ended earliest. The end time decides, because a
     * term that began long ago may have only just ended. A term is kept if Redis has shown its end while its pod still
     * reports the lease, because only this entry records that the report is stale.
     */
    private void trim() {
        List<TermRecord> ended = terms.stream()
                .filter(term -> term.ended() != null && !endReasons.isContradictedByRedis(term))
                .sorted(Comparator.comparing(term -> endReasons.parseTimeOrNow(term.until())))
                .toList();
        int kept = endReasons.isSharded() ? DistributedLockStatus.ENDED_SHARD_TERMS : DistributedLockStatus.ENDED_TURNS;
        int surplus = Math.min(terms.size() - DistributedLockStatus.TURNS, ended.size() - kept);
        ended.stream().limit(Math.max(0, surplus)).forEach(terms::remove);
    }

    private int lastTermIndexInSlot(int slot) {
        int index = terms.size() - 1;
        while (index >= 0 && slotOrZero(terms.get(index).slot()) != slot) {
            index--;
        }
        return index;
    }

    private Optional<Holder> previousHolderOf(TermRecord term) {
        return previousHolders.stream().filter(holder -> isTermOf(holder, term)).findAny();
    }

    private static TermRecord runningTerm(Holder holder, String since) {
        return new TermRecord(holder.pod(), holder.slot(), holder.fencingToken(), since, null, null, null);
    }

    private static boolean isTermOf(Holder holder, TermRecord term) {
        return term.pod().equals(holder.pod())
                && term.fencingToken() == holder.fencingToken()
                && slotOrZero(term.slot()) == slotOrZero(holder.slot());
    }

    static int slotOrZero(@Nullable Integer slot) {
        return Objects.requireNonNullElse(slot, 0);
    }
}
