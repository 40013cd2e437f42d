package dev.holdfast.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Runs a method of a bean only while this process leads. In a standby, a call returns at once. The method must be void.
 * Only the first run of a task with a fixed rate or delay waits for the first election, for one lease at most.
 *
 * <p>A hand-over waits for calls that have begun, until the lock's {@code handOverTimeout}, 30 seconds by default.
 * If the lock is lost, their threads are interrupted.
 * {@link CurrentLease} has the fencing token. The application does not start if Spring's proxy cannot guard the method.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.METHOD, ElementType.ANNOTATION_TYPE})
public @interface LeaderOnly {

    /** A DistributedLock of mode Leader, which this pod names. It may have placeholders. The default is {@code holdfast.leader}. */
    String value() default "";
}
