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
 * Gives locks the interface {@code DistributedLock} of Spring Integration 7. That takes a proxy, because this starter is
 * compiled against version 6, which lacks the interface.
 */
final class DistributedLocks {

    private static final String NAME = "org.springframework.integration.support.locks.DistributedLock";
    private static final @Nullable Class<?> TYPE = find();

    private DistributedLocks() {}

    private static @Nullable Class<?> find() {
        try {
            return Class.forName(NAME, false, LockRegistry.class.getClassLoader());
        } catch (ClassNotFoundException olderVersion) {
            return null;
        }
    }

    /**
     * Returns the lock itself with Spring Integration 6.
     *
     * @param onTimeToLive runs for each call that has one
     */
    static Lock of(Lock lock, Runnable onTimeToLive) {
        return TYPE == null
                ? lock
                : (Lock) Proxy.newProxyInstance(
                        TYPE.getClassLoader(), new Class<?>[] {TYPE}, new Calls(lock, onTimeToLive));
    }

    /** Ignores each time to live. A lock is renewed until it is unlocked, and that of a dead pod ends with its lease. */
    private record Calls(Lock lock, Runnable onTimeToLive) implements InvocationHandler {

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
                    return answer(proxy, method, arguments);
                }
            }
            return null;
        }

        @SuppressWarnings("ReferenceEquality") // The equals of the proxy would call this again.
        private Object answer(Object proxy, Method method, Object[] arguments) throws InterruptedException {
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

    /** A native image has only the proxies that its build knew. */
    static final class Hints implements RuntimeHintsRegistrar {

        @Override
        public void registerHints(RuntimeHints hints, @Nullable ClassLoader loader) {
            if (ClassUtils.isPresent(NAME, loader)) {
                hints.reflection().registerType(TypeReference.of(NAME));
                hints.proxies().registerJdkProxy(TypeReference.of(NAME));
            }
        }
    }
}
