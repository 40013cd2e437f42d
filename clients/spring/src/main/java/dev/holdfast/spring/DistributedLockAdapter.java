package dev.holdfast.spring;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;
import org.springframework.aot.hint.RuntimeHints;
import org.springframework.aot.hint.RuntimeHintsRegistrar;
import org.springframework.aot.hint.TypeReference;
import org.springframework.integration.support.locks.LockRegistry;
import org.springframework.util.ClassUtils;

/**
 * Adapts a lock to the {@code DistributedLock} interface of Spring Integration 7. It uses a dynamic proxy, because this
 * starter is compiled against version 6, which lacks that interface.
 */
final class DistributedLockAdapter {

    private static final String INTERFACE_NAME = "org.springframework.integration.support.locks.DistributedLock";
    private static final @Nullable Class<?> INTERFACE_TYPE = loadInterfaceIfPresent();

    private DistributedLockAdapter() {}

    private static @Nullable Class<?> loadInterfaceIfPresent() {
        try {
            return Class.forName(INTERFACE_NAME, false, LockRegistry.class.getClassLoader());
        } catch (ClassNotFoundException olderVersion) {
            return null;
        }
    }

    /**
     * Returns a {@code DistributedLock} proxy for the lock, or the lock itself with Spring Integration 6.
     *
     * @param onTimeToLive called whenever a caller passes a time to live
     */
    static Lock adapt(Lock lock, Runnable onTimeToLive) {
        return INTERFACE_TYPE == null
                ? lock
                : (Lock) Proxy.newProxyInstance(
                        INTERFACE_TYPE.getClassLoader(),
                        new Class<?>[] {INTERFACE_TYPE},
                        new LockInvocationHandler(lock, onTimeToLive));
    }

    /**
     * Forwards the proxy's calls to the lock, ignoring any time to live. A lock is renewed until it is unlocked, and a
     * dead pod's lock expires with its lease.
     */
    private record LockInvocationHandler(Lock lock, Runnable onTimeToLive) implements InvocationHandler {

        @Override
        public @Nullable Object invoke(Object proxy, Method method, Object @Nullable [] given) throws Exception {
            Object[] arguments = Objects.requireNonNullElse(given, new Object[0]);
            if (List.of(method.getParameterTypes()).contains(Duration.class)) {
                onTimeToLive.run();
            }
            switch (method.getName()) {
                case "lock" -> lock.lock();
                case "lockInterruptibly" -> lock.lockInterruptibly();
                case "unlock" -> lock.unlock();
                default -> {
                    return invokeNonVoid(proxy, method, arguments);
                }
            }
            return null;
        }

        @SuppressWarnings("ReferenceEquality") // Calling equals on the proxy would recurse into this method.
        private Object invokeNonVoid(Object proxy, Method method, Object[] arguments) throws InterruptedException {
            return switch (method.getName()) {
                case "tryLock" -> tryLock(arguments);
                case "newCondition" -> lock.newCondition();
                case "equals" -> proxy == arguments[0];
                case "hashCode" -> System.identityHashCode(proxy);
                case "toString" -> lock.toString();
                default -> throw new UnsupportedOperationException("Holdfast's locks do not know " + method);
            };
        }

        private boolean tryLock(Object[] arguments) throws InterruptedException {
            if (arguments.length == 0) {
                return lock.tryLock();
            }
            return arguments[0] instanceof Duration wait
                    ? lock.tryLock(TimeUnit.NANOSECONDS.convert(wait), TimeUnit.NANOSECONDS)
                    : lock.tryLock((Long) arguments[0], (TimeUnit) arguments[1]);
        }
    }

    /** Registers the proxy for GraalVM native images, which support only proxies that are declared at build time. */
    static final class ProxyRuntimeHints implements RuntimeHintsRegistrar {

        @Override
        public void registerHints(RuntimeHints hints, @Nullable ClassLoader loader) {
            if (ClassUtils.isPresent(INTERFACE_NAME, loader)) {
                hints.reflection().registerType(TypeReference.of(INTERFACE_NAME));
                hints.proxies().registerJdkProxy(TypeReference.of(INTERFACE_NAME));
            }
        }
    }
}
