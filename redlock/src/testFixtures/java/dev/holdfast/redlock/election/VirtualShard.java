package dev.holdfast.redlock.election;

import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Contender;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.LeaseEvent;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.election.ElectionEvent.Reason;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/** The {@link Election} of one shard, step for step, with tasks in virtual time instead of a thread. */
final class VirtualShard implements ShardLock {

    private final VirtualPod pod;
    private final int number;
    private final Lock lock;
    private @Nullable Campaign campaign;
    private @Nullable Term term;
    private boolean isWanted;

    /** Until when the application may work on the shard, by its last answer. */
    private long worksUntil;

    VirtualShard(VirtualPod pod, int number, Lock lock) {
        this.pod = pod;
        this.number = number;
        this.lock = lock;
    }

    @Override
    public Tenure tenure() {
        return term == null || !term.lease.isHeld()
                ? Tenure.NONE
                : term.lease.isPromising() ? Tenure.HELD : Tenure.LEAVING;
    }

    /** Whether the application may work on the shard. After its sidecar's death it does, for as long as was promised. */
    boolean mayWork() {
        return pod.nodes.now() < worksUntil || (pod.process.isAlive() && tenure() != Tenure.NONE);
    }

    void promise() {
        Duration promised = term == null ? Duration.ZERO : term.lease.promise(Duration.ofSeconds(10));
        worksUntil = Math.max(worksUntil, pod.nodes.now() + promised.toNanos());
    }

    @Override
    public void want() {
        later(() -> {
            boolean begins = !isWanted && term == null;
            isWanted = true;
            if (begins) {
                campaign(Duration.ZERO);
            }
        });
    }

    @Override
    public void giveUp(Reason reason, String successor) {
        later(() -> {
            isWanted = false;
            Term led = term;
            if (led == null) {
                campaign(Duration.ZERO);
                return;
            }
            led.lease.reserveAtLeast(RESERVATION);
            if (led.leave(reason, successor, Duration.ZERO)) {
                led.lease.stopPromising().thenRun(() -> later(() -> release(led)));
                pod.keeper.onHoldings();
                pod.onLeaving(() -> resign(led));
            }
        });
    }

    private void later(Runnable task) {
        pod.process.after(0, task);
    }

    private void campaign(Duration standDown) {
        if (campaign != null) {
            campaign.contender.withdraw();
        }
        campaign = isWanted ? new Campaign() : null;
        if (campaign != null) {
            campaign.contender.start(standDown);
        }
    }

    private void lead(Campaign by, Lease lease) {
        if (by != campaign) {
            return;
        }
        if (!pod.mayBegin()) {
            campaign(AFTER_REFUSAL);
            return;
        }
        campaign = null;
        term = Term.begin(lease, Instant.EPOCH);
        pod.onAcquired(number, lease);
        promise();
        pod.keeper.onHoldings();
    }

    private void resign(Term led) {
        if (led == term) {
            worksUntil = 0;
            release(led);
        }
    }

    private void release(Term led) {
        if (led == term) {
            end();
            led.lease.release(led.successor(), led.departure());
            campaign(Duration.ZERO);
        }
    }

    private void end() {
        term = null;
        pod.onLost(number);
        pod.keeper.onHoldings();
    }

    private final class Campaign implements Contender.Listener {
        private final Contender contender = pod.redlock.contend(lock, Contender.FOREVER, this);
        private @Nullable Lease won;

        @Override
        public void onResult(Acquisition acquisition) {
            if (acquisition instanceof Acquisition.Acquired(var lease)) {
                won = lease;
                later(() -> lead(this, lease));
            }
        }

        @Override
        public void onLease(LeaseEvent event) {
            later(() -> {
                if (event instanceof LeaseEvent.Ended && term != null && term.lease == won) {
                    end();
                    campaign(Duration.ZERO);
                }
            });
        }
    }
}
