package dev.holdfast.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Runs a bean method only while this process is the leader. In a standby, a call returns immediately without running
 * the method, which must therefore be void. The one exception is the first run of a fixed-rate, fixed-delay or one-time
 * task, which waits up to one lease duration for the first election.
 *
 * <p>A hand-over waits for calls in progress, unless the lock sets {@code handOverTimeout}. If the lock is lost, their
 * threads are interrupted, and the process exits if a call outlives the lease. Every {@code FencedDataSource} bean checks
 * the fencing token, which is also available from {@link CurrentLease}. A call throws {@link IllegalStateException} if
 * the database does not accept the token.
 *
 * <p>Startup fails if Spring's proxy cannot intercept the method, or if a standby would lose work by skipping it, as
 * with a message listener or a web handler.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.METHOD, ElementType.ANNOTATION_TYPE})
public @interface LeaderOnly {

    /**
     * The name of a DistributedLock of mode Leader that is listed in this pod's annotation. It may contain property
     * placeholders. Defaults to the property {@code holdfast.leader}.
     */
    String value() default "";
}
