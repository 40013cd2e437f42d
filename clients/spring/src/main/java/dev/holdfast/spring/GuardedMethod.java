package dev.holdfast.spring;

import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.Future;
import java.util.stream.BaseStream;
import java.util.stream.Stream;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.CommandLineRunner;
import org.springframework.boot.context.event.SpringApplicationEvent;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.context.event.ContextRefreshedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.core.KotlinDetector;
import org.springframework.core.ReactiveAdapterRegistry;
import org.springframework.core.ResolvableType;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.core.env.Environment;
import org.springframework.util.ReflectionUtils;

/**
 * A method annotated with {@link Locked} or {@link LeaderOnly}, with the annotation's validated and resolved settings.
 *
 * @param keyExpression the expression that computes the key, or empty for {@link LeaderOnly}
 */
record GuardedMethod(
        Method method, String lockName, Optional<KeyExpression> keyExpression, Duration waitFor, boolean guardsRows) {

    private static final Set<String> ASYNC_RESPONSE_TYPE_NAMES =
            Set.of("DeferredResult", "WebAsyncTask", "ResponseBodyEmitter", "SseEmitter", "StreamingResponseBody");

    static boolean hasGuardAnnotation(Method method) {
        return AnnotatedElementUtils.hasAnnotation(method, Locked.class)
                || AnnotatedElementUtils.hasAnnotation(method, LeaderOnly.class);
    }

    /**
     * Reads and validates the method's annotation.
     *
     * @throws IllegalStateException if no proxy can intercept the method, or the annotation is invalid
     */
    static GuardedMethod of(Method method, Environment environment) {
        LeaderOnly leader = AnnotatedElementUtils.findMergedAnnotation(method, LeaderOnly.class);
        Locked locked = AnnotatedElementUtils.findMergedAnnotation(method, Locked.class);
        try {
            requireInterceptable(method);
            require(leader == null || locked == null, "it has both annotations; put one on a method of another bean");
            require(
                    !hasAsyncOrLazyResult(method),
                    "its work goes on after it has returned; wait for the work in the method, and return a plain result");
            if (locked != null) {
                if (OptionalLibrary.SPRING_TRANSACTIONS.isPresent() && locked.guardsRows()) {
                    TransactionChecks.validateTransactionalListener(method);
                }
                return new GuardedMethod(
                        method,
                        resolveLockName(locked.lock(), StarterProperties.MUTEX_LOCK_NAME_PROPERTY, environment),
                        Optional.of(new KeyExpression(environment.resolveRequiredPlaceholders(locked.key()), method)),
                        parseWaitFor(environment.resolveRequiredPlaceholders(locked.waitFor())),
                        locked.guardsRows());
            }
            require(method.getReturnType() == void.class, "a standby would have no result; make the method void");
            require(
                    !isStartupCallback(method),
                    "a process rarely leads when it starts, so no pod would run it; call Holdfast.once, or listen for"
                            + " OnGrantedEvent");
            String name = leader == null ? "" : leader.value();
            return new GuardedMethod(
                    method,
                    resolveLockName(name, StarterProperties.LEADER_LOCK_NAME_PROPERTY, environment),
                    Optional.empty(),
                    Duration.ZERO,
                    /* guardsRows= */ true);
        } catch (IllegalArgumentException e) {
            throw cannotGuardError(method, String.valueOf(e.getMessage()));
        }
    }

    static IllegalStateException cannotGuardError(Method method, String why) {
        String annotation = AnnotatedElementUtils.hasAnnotation(method, Locked.class) ? "@Locked" : "@LeaderOnly";
        return new IllegalStateException(annotation + " cannot guard " + qualifiedNameOf(method) + ": " + why);
    }

    static String qualifiedNameOf(Method method) {
        return method.getDeclaringClass().getName() + '.' + method.getName();
    }

    /** Returns the methods of a class that are annotated with {@link Locked} or {@link LeaderOnly}. */
    static List<Method> findAnnotatedMethods(Class<?> type) {
        if (!AnnotationUtils.isCandidateClass(type, Locked.class)) {
            return List.of();
        }
        return Stream.of(ReflectionUtils.getUniqueDeclaredMethods(type, ReflectionUtils.USER_DECLARED_METHODS))
                .filter(GuardedMethod::hasGuardAnnotation)
                .toList();
    }

    private static void requireInterceptable(Method method) {
        int modifiers = method.getModifiers() & (Modifier.PRIVATE | Modifier.STATIC | Modifier.FINAL);
        require(
                modifiers == 0,
                "Spring's proxy does not see calls of it; remove \"" + Modifier.toString(modifiers) + '"');
        boolean isCallback = Stream.of(method.getAnnotations())
                        .map(annotation -> annotation.annotationType().getSimpleName())
                        .anyMatch(Set.of("PostConstruct", "PreDestroy", "Autowired")::contains)
                || method.getName().equals("afterPropertiesSet");
        require(!isCallback, "Spring calls it without its proxy; call it later, from another bean");
    }

    private static boolean isStartupCallback(Method method) {
        Class<?> bean = method.getDeclaringClass();
        boolean isRunner =
                ApplicationRunner.class.isAssignableFrom(bean) || CommandLineRunner.class.isAssignableFrom(bean);
        return (isRunner && method.getName().equals("run"))
                || listenedEventTypes(method)
                        .anyMatch(event -> SpringApplicationEvent.class.isAssignableFrom(event)
                                || event == ContextRefreshedEvent.class);
    }

    /** Returns the event types that the method listens for, or none if it is not an event listener. */
    static Stream<Class<?>> listenedEventTypes(Method method) {
        EventListener listener = AnnotatedElementUtils.findMergedAnnotation(method, EventListener.class);
        if (listener == null) {
            return method.getName().equals("onApplicationEvent")
                    ? Stream.of(method.getParameterTypes())
                    : Stream.empty();
        }
        return Stream.of(listener.classes().length > 0 ? listener.classes() : method.getParameterTypes());
    }

    /** Whether the method's result is asynchronous or lazy, so that its work continues after it has returned. */
    static boolean hasAsyncOrLazyResult(Method method) {
        Class<?> type = method.getReturnType();
        if (type.getSimpleName().equals("ResponseEntity")) {
            type = ResolvableType.forMethodReturnType(method).getGeneric().toClass();
        }
        Class<?> result = type;
        return KotlinDetector.isSuspendingFunction(method)
                || Stream.of(
                                Future.class,
                                CompletionStage.class,
                                Flow.Publisher.class,
                                Callable.class,
                                BaseStream.class)
                        .anyMatch(lazy -> lazy.isAssignableFrom(result))
                || ASYNC_RESPONSE_TYPE_NAMES.contains(result.getSimpleName())
                || ReactiveAdapterRegistry.getSharedInstance().getAdapter(result) != null;
    }

    private static String resolveLockName(String given, String property, Environment environment) {
        String name = given.isEmpty()
                ? StarterProperties.read(environment, property).orElse("")
                : environment.resolveRequiredPlaceholders(given).strip();
        require(!name.isEmpty(), "it names no lock; name one in the annotation, or set " + property);
        return name;
    }

    private static Duration parseWaitFor(String text) {
        require(
                text.equals("0") || !text.matches("\\d+"),
                "waitFor has no unit; write " + text + "s or " + text + "ms");
        Duration wait = DurationStyle.detectAndParse(text);
        require(!wait.isNegative(), "waitFor is negative; write a duration such as 5s");
        return wait;
    }

    private static void require(boolean condition, String errorMessage) {
        if (!condition) {
            throw new IllegalArgumentException(errorMessage);
        }
    }
}
