package dev.holdfast.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Runs a method of a bean while this process holds a key. The key is acquired before the method's transaction begins, and
 * released after it has ended. Each {@code FencedDataSource} bean checks the fencing token, which {@link CurrentLease} has.
 * The application does not start if Spring's proxy cannot guard the method.
 *
 * <p>With open-in-view, the entities that the request has read before are refreshed under the key.
 *
 * <p>A call throws
 *
 * <ul>
 *   <li>{@link KeyHeldException} if another caller has held the key for all of {@link #waitFor},
 *   <li>{@link dev.holdfast.client.LeaseLostException} if the key was lost meanwhile, which also interrupts the thread,
 *   <li>{@link dev.holdfast.client.HoldfastException} if the sidecar refuses or does not respond, and
 *   <li>{@link IllegalStateException} if a transaction is already open, the thread already holds this key or is
 *       interrupted while it waits, or the database does not accept the token.
 * </ul>
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.METHOD, ElementType.ANNOTATION_TYPE})
public @interface Locked {

    /** A DistributedLock of mode Mutex, which this pod names. It may have placeholders. The default is {@code holdfast.lock}. */
    String lock() default "";

    /** A SpEL expression of the parameters, such as {@code #id} or {@code 'order-' + #order.id}. Its text is the key. It may have placeholders. */
    String key();

    /**
     * How long to wait while another caller holds the key, such as {@code 500ms} or {@code PT5S}. It may have placeholders.
     * With {@code 0s}, a call waits only for a holder that has crashed.
     */
    String waitFor() default "10s";
}
