package dev.holdfast.spring;

import dev.holdfast.client.Lease;
import org.aopalliance.intercept.MethodInvocation;
import org.jspecify.annotations.Nullable;

/** A bean through which a {@link Locked} or {@link LeaderOnly} method gets its lease. Thread-safe. */
public final class CurrentLease {

    @SuppressWarnings("ThreadLocalUsage") // Each application context tracks its leases separately.
    private final ThreadLocal<@Nullable Lease> threadLease = new ThreadLocal<>();

    CurrentLease() {}

    /**
     * Returns the lease of the innermost {@link Locked} or {@link LeaderOnly} method that is running on this thread.
     * The lease carries the fencing token. Do not close it.
     *
     * @throws IllegalStateException if no such method is running on this thread
     */
    public Lease get() {
        Lease lease = threadLease.get();
        if (lease == null) {
            throw new IllegalStateException("this thread runs no @Locked or @LeaderOnly method; get the lease in that"
                    + " method, and pass it to other threads");
        }
        return lease;
    }

    @Nullable
    Object proceedWithLease(MethodInvocation call, Lease lease) throws Throwable {
        Lease outer = threadLease.get();
        threadLease.set(lease);
        try {
            return call.proceed();
        } finally {
            if (outer == null) {
                threadLease.remove();
            } else {
                threadLease.set(outer);
            }
        }
    }
}
