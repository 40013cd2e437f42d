package dev.holdfast.sidecar.pod;

import dev.holdfast.redlock.Environment;
import dev.holdfast.redlock.Standing;
import dev.holdfast.redlock.Tick;
import dev.holdfast.sidecar.kubernetes.Containers;
import dev.holdfast.sidecar.kubernetes.OwnPod;
import dev.holdfast.sidecar.kubernetes.PodView;
import dev.holdfast.sidecar.kubernetes.PodView.Fate;
import java.time.Duration;
import java.util.Locale;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Finds the priority that this pod's containers earn it, and decides when the pod offers its locks to a better candidate. A request of
 * the application shows that it works, so neither decision needs the API server. The pod's status tells the rest.
 * Thread-safe, and never blocks.
 */
final class Candidacy implements PodWatch {

    private static final Logger log = LoggerFactory.getLogger("application");

    /** How often a holder looks for a better candidate, and notices that its application is silent. */
    private static final Duration PERIOD = Duration.ofSeconds(1);

    /** After so many periods without a request, the last validity of a default lease ends. */
    private static final int SILENT_PERIODS = 8;

    private static final Duration FIRST_READ = Duration.ofSeconds(2);
    private static final Duration LONGEST_READ_OF_HOLDER = Duration.ofSeconds(4);
    private static final Duration LONGEST_READ = Duration.ofSeconds(30);

    private final Environment environment;
    private final OwnPod pod;
    private final Consumer<Standing> onPriority;
    private final Runnable giveWay;

    /** Whether a request changes nothing, so that {@link #onSignOfLife} needs no monitor. */
    private volatile boolean isProven;

    private volatile boolean hasCalledLately;

    private Standing priority = Standing.STARTING;
    private Containers containers = Containers.WAITING;
    private boolean isEnding;

    /** From a failure until the application has run for a while. Until then a request proves little. */
    private boolean hasFailed;

    private @Nullable Tick firstRequest;
    private int held;
    private int periodsHeld;
    private int periodsSilent = SILENT_PERIODS;
    private Duration readAfter = FIRST_READ;
    private Environment.Timer nextRead = () -> {};
    private Environment.Timer nextPeriod = () -> {};

    /** @param giveWay hands over each lock for which a better candidate waits */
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
        hasFailed &= now.leastSince(firstRequest) < Containers.PROOF.toNanos();
        if (containers == Containers.FAILING) {
            containers = Containers.NEW;
            readAfter = FIRST_READ;
            readLater();
        }
        isProven = !hasFailed;
        decide();
    }

    /** This pod has acquired a lock, or holds one no more. */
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
        isEnding = !(view.fate() instanceof Fate.Stays);
        if (containers == Containers.STEADY) {
            readAfter = FIRST_READ;
        }
        containers = view.containers();
        if (containers == Containers.FAILING) {
            hasFailed = true;
            isProven = false;
            firstRequest = null;
        } else if (containers == Containers.STEADY) {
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
                : containers == Containers.FAILING ? Standing.FAILING : isProven ? Standing.WORKS : Standing.STARTING;
        if (now != priority) {
            priority = now;
            log.atInfo()
                    .addKeyValue("standing", now.name().toLowerCase(Locale.ROOT))
                    .log("this pod's priority among the candidates has changed");
            onPriority.accept(now);
        }
    }

    /** Reads the pod less and less often, until its containers run steadily. */
    private void readLater() {
        nextRead.cancel();
        if (containers != Containers.STEADY) {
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
     * A new workload must not move its lock only because another pod starts a little sooner. A pod that ends keeps its
     * locks, because its application may need them to finish.
     */
    private void offer() {
        boolean hadItsChance =
                containers != Containers.NEW && PERIOD.multipliedBy(periodsHeld).compareTo(Containers.PROOF) >= 0;
        if (held > 0 && (priority == Standing.FAILING || (priority == Standing.STARTING && hadItsChance))) {
            giveWay.run();
        }
    }
}
