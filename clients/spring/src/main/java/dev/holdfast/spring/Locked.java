package dev.holdfast.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Runs a bean method while this process holds a key of a DistributedLock. The key is acquired before the method's
 * transaction begins, and released after it has ended. Every {@code FencedDataSource} bean checks the fencing token,
 * which is also available from {@link CurrentLease}. Startup fails if Spring's proxy cannot intercept the method.
 *
 * <p>With open-in-view, the entities that the request has already loaded are refreshed once the key is held.
 *
 * <p>A call throws
 *
 * <ul>
 *   <li>{@link KeyHeldException} if a live holder still has the key after {@link #waitFor},
 *   <li>{@link dev.holdfast.client.LeaseLostException} if the key is lost during the call, which also interrupts the
 *       thread,
 *   <li>{@link dev.holdfast.client.HoldfastException} if the sidecar rejects the request or does not respond, and
 *   <li>{@link IllegalStateException} if a transaction is already open (see {@link #guardsRows}), the thread already holds this key or is
 *       interrupted while it waits, or the database does not accept the token.
 * </ul>
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.METHOD, ElementType.ANNOTATION_TYPE})
public @interface Locked {

    /**
     * The name of a DistributedLock of mode Mutex that is listed in this pod's annotation. It may contain property
     * placeholders. Defaults to the property {@code holdfast.lock}.
     */
    String lock() default "";

    /**
     * A SpEL expression over the method's parameters, such as {@code #id} or {@code 'order-' + #order.id}. Its value,
     * converted to a string, is the key. It may contain property placeholders.
     */
    String key();

    /**
     * How long to wait for a live holder of the key, such as {@code 500ms} or {@code PT5S}. It may contain property
     * placeholders. With {@code 0s}, a call fails immediately if a live holder has the key. If the holder's renewal is
     * overdue when the wait ends, the call waits for up to one more lease and the lock's {@code lockDelay}, and takes the
     * key.
     */
    String waitFor() default "10s";

    /**
     * Whether the key protects rows of the database. With false, the method may be called inside a transaction, and the
     * starter neither fences its transactions nor refreshes entities. That also applies to a call inside the transaction
     * of a test, or inside a writable transaction if the lock allows several holders.
     */
    boolean guardsRows() default true;
}
