package dev.holdfast.sidecar.pod;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Standing;
import dev.holdfast.redlock.Tick;
import dev.holdfast.sidecar.kubernetes.ContainersPhase;
import dev.holdfast.sidecar.kubernetes.OwnPod;
import dev.holdfast.sidecar.kubernetes.PodView;
import dev.holdfast.sidecar.kubernetes.PodView.TerminationState;
import java.time.Duration;
import java.util.Locale;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Derives this pod's priority from the state of its containers, and decides when the pod offers its locks to a
 * candidate with a higher priority. A request from the application proves that it is running, so neither decision
 * depends on the API server. The pod's status supplies the remaining information. Thread-safe, and never blocks.
 */
final class Candidacy implements PodWatch {

    private static final Logger log = LoggerFactory.getLogger("application");

    /** How often a holder checks for a better candidate, and for whether its application is still sending requests. */
    private static final Duration PERIOD = Duration.ofSeconds(1);

    /**
     * After this many checks without a request from the application, the pod's status is read to detect a crash. By
     * then, the last validity granted under a default lease is ending.
     */
    private static final int SILENT_PERIODS = 8;

    private static final Duration FIRST_READ = Duration.ofSeconds(2);
    private static final Duration LONGEST_READ_OF_HOLDER = Duration.ofSeconds(4);
    private static final Duration LONGEST_READ = Duration.ofSeconds(30);

    private final Environment environment;
    private final OwnPod pod;
    private final Consumer<Standing> onPriority;
    private final Runnable giveWay;

    /**
     * Whether the application is known to work. Further requests then change nothing, so {@link #onSignOfLife} skips
     * the monitor.
     */
    private volatile boolean isProven;

    private volatile boolean hasCalledLately;

    private Standing priority = Standing.STARTING;
    private ContainersPhase containers = ContainersPhase.WAITING;
    private boolean isEnding;

    /**
     * True from a container failure until the application has run for {@link ContainersPhase#MIN_UPTIME}. During that time, a
     * single request does not prove that it works.
     */
    private boolean hasFailed;

    private @Nullable Tick firstRequest;
    private int held;
    private int periodsHeld;
    private int periodsSilent = SILENT_PERIODS;
    private Duration readAfter = FIRST_READ;
    private Environment.Timer nextRead = () -> {};
    private Environment.Timer nextPeriod = () -> {};

    /**
     * Sets the initial priority, and starts observing the pod.
     *
     * @param giveWay hands over each lock for which a candidate with a higher priority is waiting
     */
    Candidacy(Environment environment, OwnPod pod, Consumer<Standing> onPriority, Runnable giveWay) {
        this.environment = environment;
        this.pod = pod;
        this.onPriority = onPriority;
        this.giveWay = giveWay;
        onPriority.accept(priority);
        pod.observe(this::onPod);
    }

    @Override
    public void onSignOfLife() {
        hasCalledLately = true;
        if (!isProven) {
            onUnprovenRequest();
        }
    }

    private synchronized void onUnprovenRequest() {
        Tick now = environment.now();
        if (firstRequest == null) {
            firstRequest = now;
        }
        hasFailed &= now.leastSince(firstRequest) < ContainersPhase.MIN_UPTIME.toNanos();
        if (containers == ContainersPhase.FAILING) {
            containers = ContainersPhase.NEW;
            readAfter = FIRST_READ;
            readLater();
        }
        isProven = !hasFailed;
        decide();
    }

    /** Records that this pod has acquired a lock ({@code true}) or lost one ({@code false}). */
    synchronized void onHeld(boolean isHeld) {
        held += isHeld ? 1 : -1;
        if (isHeld && held == 1) {
            periodsHeld = 0;
            nextPeriod = environment.after(PERIOD.toNanos(), this::onPeriod);
        } else if (held == 0) {
            nextPeriod.cancel();
        }
    }

    private synchronized void onPod(PodView view) {
        isEnding = !(view.terminationState() instanceof TerminationState.NotTerminating);
        if (containers == ContainersPhase.STEADY) {
            readAfter = FIRST_READ;
        }
        containers = view.containers();
        if (containers == ContainersPhase.FAILING) {
            hasFailed = true;
            isProven = false;
            firstRequest = null;
        } else if (containers == ContainersPhase.STEADY) {
            hasFailed = false;
            isProven = true;
        }
        decide();
        readLater();
        offer();
    }

    private void decide() {
        Standing now = isEnding
                ? Standing.LEAVING
                : containers == ContainersPhase.FAILING ? Standing.FAILING : isProven ? Standing.WORKS : Standing.STARTING;
        if (now != priority) {
            priority = now;
            log.atInfo()
                    .addKeyValue("standing", now.name().toLowerCase(Locale.ROOT))
                    .log("this pod's priority among the candidates has changed");
            onPriority.accept(now);
        }
    }

    /** Schedules the next read of the pod, with exponential backoff, unless its containers are running steadily. */
    private void readLater() {
        nextRead.cancel();
        if (containers != ContainersPhase.STEADY) {
            nextRead = environment.after(min(readAfter, held > 0 ? LONGEST_READ_OF_HOLDER : LONGEST_READ), this::read);
        }
    }

    private synchronized void read() {
        readAfter = Duration.ofNanos(min(readAfter.multipliedBy(2), LONGEST_READ));
        environment.after(0, pod::read);
    }

    private static long min(Duration one, Duration other) {
        return Math.min(one.toNanos(), other.toNanos());
    }

    private synchronized void onPeriod() {
        if (held == 0) {
            return;
        }
        nextPeriod.cancel();
        nextPeriod = environment.after(PERIOD.toNanos(), this::onPeriod);
        periodsHeld++;
        periodsSilent = hasCalledLately ? 0 : periodsSilent + 1;
        hasCalledLately = false;
        if (periodsSilent == SILENT_PERIODS) {
            environment.after(0, pod::read); // The application may have crashed.
        }
        offer();
    }

    /**
     * Offers the held locks to better candidates if this pod is failing, or is still starting after a grace period. The
     * grace period keeps a new workload from moving its lock just because another pod starts slightly sooner. A
     * terminating pod keeps its locks, because its application may need them to finish.
     */
    private void offer() {
        boolean hadItsChance =
                containers != ContainersPhase.NEW && PERIOD.multipliedBy(periodsHeld).compareTo(ContainersPhase.MIN_UPTIME) >= 0;
        if (held > 0 && (priority == Standing.FAILING || (priority == Standing.STARTING && hadItsChance))) {
            giveWay.run();
        }
    }
}
