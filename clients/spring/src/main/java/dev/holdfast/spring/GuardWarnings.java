package dev.holdfast.spring;

import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Method;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.PayloadApplicationEvent;
import org.springframework.core.ResolvableType;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.core.env.Environment;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Checks at startup for uses of {@link LeaderOnly} or {@link Locked} that lose or duplicate work. It fails the startup
 * if a known framework would call a {@code LeaderOnly} method with work that only this process has. It logs a warning
 * where that is a guess, as for an application's own type that is named like a framework's.
 */
final class GuardWarnings implements SmartInitializingSingleton {

    private static final Logger LOG = System.getLogger(GuardWarnings.class.getName());

    /**
     * The simple names of annotations that mark a message listener. The listener annotations of Kafka, RabbitMQ, JMS
     * and Pulsar are covered by their meta-annotation {@code MessageMapping}.
     */
    private static final Set<String> MESSAGE_LISTENER_ANNOTATIONS =
            Set.of("MessageMapping", "ServiceActivator", "SqsListener", "SqsHandler", "StreamListener");

    private static final String REMOVE_LEADER_ONLY_HINT =
            "remove @LeaderOnly, and use @Locked if calls must not overlap";

    private static final String BROADCAST_HINT =
            "; if every pod gets its own copy, call a @LeaderOnly method of another bean from this one";

    /**
     * Matches the types of the frameworks that give each piece of work to one process. Spring Data Redis is no such
     * framework, because its listeners are subscribers.
     */
    private static final Pattern KNOWN_FRAMEWORK_TYPE = Pattern.compile(
            "(org\\.springframework(?!\\.data\\.redis)|jakarta|io\\.awspring|org\\.jobrunr|org\\.quartz|com\\.xxl\\.job)\\..*");

    private final ConfigurableListableBeanFactory beanFactory;
    private final Environment environment;
    private final GuardedMethodRegistry guardedMethodRegistry;

    GuardWarnings(
            ConfigurableListableBeanFactory beanFactory,
            Environment environment,
            GuardedMethodRegistry guardedMethodRegistry) {
        this.beanFactory = beanFactory;
        this.environment = environment;
        this.guardedMethodRegistry = guardedMethodRegistry;
    }

    /**
     * Checks all Quartz jobs and beans. It inspects the types of bean definitions, because lazy and step-scoped beans
     * do not exist yet.
     */
    @Override
    public void afterSingletonsInstantiated() {
        List<Class<?>> jobs = quartzJobClasses();
        jobs.forEach(guardedMethodRegistry::registerClass); // This also joins a job's election before its first run.
        Stream.concat(
                        jobs.stream(),
                        Stream.of(beanFactory.getBeanDefinitionNames()).flatMap(this::beanTypeOf))
                .distinct()
                .forEach(this::checkForMisuse);
    }

    private Stream<Class<?>> beanTypeOf(String bean) {
        try {
            return Stream.ofNullable(beanFactory.getType(bean, false)).map(ClassUtils::getUserClass);
        } catch (RuntimeException | LinkageError e) {
            return Stream.empty(); // Ignore a type that cannot be loaded. The application may never use this bean.
        }
    }

    private List<Class<?>> quartzJobClasses() {
        if (!ClassUtils.isPresent("org.quartz.JobDetail", beanFactory.getBeanClassLoader())) {
            return List.of();
        }
        Class<?> detail = ClassUtils.resolveClassName("org.quartz.JobDetail", beanFactory.getBeanClassLoader());
        Method jobClass = ReflectionUtils.findMethod(detail, "getJobClass");
        return jobClass == null // A native image may lack reflection data for the method.
                ? List.of()
                : beanFactory.getBeansOfType(detail, false, false).values().stream()
                        .map(job -> ReflectionUtils.invokeMethod(jobClass, job))
                        .filter(Objects::nonNull)
                        .<Class<?>>map(type -> (Class<?>) type)
                        .distinct()
                        .toList();
    }

    private void checkForMisuse(Class<?> type) {
        Map<Method, String> errors = new LinkedHashMap<>();
        try {
            for (Method method : GuardedMethod.findAnnotatedMethods(type)) {
                boolean isLocked = AnnotatedElementUtils.hasAnnotation(method, Locked.class);
                Optional<String> error = isLocked ? Optional.empty() : findLostWork(type, method, Evidence.EXACT);
                error.ifPresentOrElse(why -> errors.put(method, why), () -> warnOfMisuse(type, method, isLocked));
            }
        } catch (IllegalStateException | TypeNotPresentException | LinkageError e) {
            LOG.log(Level.DEBUG, () -> "a class that " + type + " needs is missing", e);
        }
        errors.forEach((method, why) -> {
            throw GuardedMethod.cannotGuardError(method, why);
        });
    }

    private void warnOfMisuse(Class<?> type, Method method, boolean isLocked) {
        (isLocked ? staleEntityWarning(method) : findLostWork(type, method, Evidence.GUESS))
                .or(() -> bypassedProxyWarning(type, method))
                .ifPresent(warning -> LOG.log(
                        Level.WARNING,
                        "{0} on {1}: {2}",
                        isLocked ? "@Locked" : "@LeaderOnly",
                        GuardedMethod.qualifiedNameOf(method),
                        warning));
    }

    /** Which types count as evidence of a mistake, among those that have a matching name. */
    private enum Evidence {
        EXACT,
        GUESS;

        boolean acceptsFrameworkType(Class<?> type) {
            return this == GUESS || KNOWN_FRAMEWORK_TYPE.matcher(type.getName()).matches();
        }

        /** Only the application's own events are exact, because Spring publishes many of its events in every pod. */
        boolean acceptsEventType(Class<?> event) {
            return this == GUESS
                    || (!event.isAssignableFrom(ApplicationEvent.class)
                            && typeAndSupertypes(event)
                                    .filter(each -> !each.isInterface()
                                            && !each.isAssignableFrom(PayloadApplicationEvent.class))
                                    .noneMatch(each -> each.getName().startsWith("org.springframework.")));
        }
    }

    /**
     * Returns how a framework that calls this {@link LeaderOnly} method would lose work. In a standby the method returns
     * immediately, which web, messaging, batch, job and event frameworks treat as success.
     */
    private Optional<String> findLostWork(Class<?> type, Method method, Evidence evidence) {
        if (hasAnyAnnotation(method, Set.of("RequestMapping", "HttpExchange", "HttpMethod"), evidence)) {
            return Optional.of("a standby responds with success, and does nothing; " + REMOVE_LEADER_ONLY_HINT
                    + ", or send the requests only to the leader, with exposure.service of the lock");
        }
        if (hasAnyAnnotation(method, MESSAGE_LISTENER_ANNOTATIONS, evidence)
                || overridesMethodOf(type, method, ".*(MessageListener|MessageHandler)", evidence)) {
            return Optional.of("a standby acknowledges its messages, which are then lost; " + REMOVE_LEADER_ONLY_HINT
                    + ", or set autoStartup to false, and start and stop the listener with OnGrantedEvent and"
                    + " OnRevokedEvent" + BROADCAST_HINT);
        }
        if (overridesMethodOf(type, method, "org\\.springframework\\.batch\\..*", evidence)) {
            return Optional.of(
                    "in a standby, the step completes without its work; move @LeaderOnly to the scheduled method"
                            + " that launches the job");
        }
        boolean hasSharedStore = "jdbc".equalsIgnoreCase(environment.getProperty("spring.quartz.job-store-type"));
        if (hasAnyAnnotation(method, Set.of("Recurring", "Job", "XxlJob"), evidence)
                || (hasSharedStore
                        && overridesMethodOf(type, method, "org\\.quartz\\.Job|.*\\.QuartzJobBean", evidence))) {
            return Optional.of("its scheduler gives each run to one pod, and a standby skips it; "
                    + REMOVE_LEADER_ONLY_HINT + BROADCAST_HINT);
        }
        if (GuardedMethod.listenedEventTypes(method)
                .anyMatch(event ->
                        !event.getName().contains(".integration.leader.") && evidence.acceptsEventType(event))) {
            return Optional.of("an event reaches only the process that has published it, and a standby drops it; "
                    + REMOVE_LEADER_ONLY_HINT + ", or store the work for a scheduled @LeaderOnly method"
                    + BROADCAST_HINT);
        }
        return Optional.empty();
    }

    static boolean isMessageListener(Method method) {
        return hasAnyAnnotation(method, MESSAGE_LISTENER_ANNOTATIONS, Evidence.EXACT);
    }

    /**
     * Returns a warning if a parameter is an entity. That is no proof of a lost update: the entity may be new or have a
     * version, the method may only read its id, and with open-in-view it is refreshed.
     */
    private static Optional<String> staleEntityWarning(Method method) {
        return IntStream.range(0, method.getParameterCount())
                .mapToObj(index -> ResolvableType.forMethodParameter(method, index))
                .flatMap(type -> Stream.concat(Stream.of(type, type.getComponentType()), Stream.of(type.getGenerics())))
                .map(ResolvableType::toClass)
                .filter(type -> hasAnyAnnotation(
                        type, Set.of("Entity", "MappedSuperclass", "Table", "Document"), Evidence.GUESS))
                .findFirst()
                .map(entity ->
                        "its " + entity.getSimpleName() + " is read before the key is acquired, so an update can be"
                                + " lost; pass the id, and read the entity inside the method, as in @Locked(key = \"#id\")"
                                + " @Transactional void change(long id) { repository.findById(id) ... }");
    }

    /**
     * Returns a warning if the bean may pass {@code this} to a scheduler, which would bypass the proxy.
     * {@link SelfSchedulingDetector} rejects the cases that are certain.
     */
    private static Optional<String> bypassedProxyWarning(Class<?> type, Method method) {
        boolean schedules = SchedulingConfigurer.class.isAssignableFrom(type)
                || (overridesMethodOf(type, method, "java\\.lang\\.Runnable", Evidence.GUESS)
                        && Stream.of(type.getDeclaredFields())
                                .anyMatch(field -> TaskScheduler.class.isAssignableFrom(field.getType())
                                        || Executor.class.isAssignableFrom(field.getType())));
        return schedules && !hasAnyAnnotation(method, Set.of("Scheduled", "Schedules"), Evidence.GUESS)
                ? Optional.of(
                        "if this bean schedules the method itself, the calls do not pass Spring's proxy, and all pods"
                                + " run it; use @Scheduled, or move the method to another bean")
                : Optional.empty();
    }

    private static boolean hasAnyAnnotation(AnnotatedElement element, Set<String> simpleNames, Evidence evidence) {
        return MergedAnnotations.from(element, SearchStrategy.TYPE_HIERARCHY).stream()
                .map(MergedAnnotation::getType)
                .anyMatch(type -> simpleNames.contains(type.getSimpleName()) && evidence.acceptsFrameworkType(type));
    }

    /**
     * Whether the method overrides one of a matching supertype.
     *
     * @param supertypePattern a regular expression for the qualified names of the supertypes to search
     */
    private static boolean overridesMethodOf(Class<?> type, Method method, String supertypePattern, Evidence evidence) {
        return typeAndSupertypes(type)
                .filter(each -> each != type && each.getName().matches(supertypePattern))
                .filter(evidence::acceptsFrameworkType)
                .flatMap(each -> Stream.of(each.getDeclaredMethods()))
                .anyMatch(inherited -> inherited.getName().equals(method.getName())
                        && AopUtils.getMostSpecificMethod(inherited, type).equals(method));
    }

    private static Stream<Class<?>> typeAndSupertypes(Class<?> type) {
        Stream<Class<?>> direct =
                Stream.concat(Stream.ofNullable(type.getSuperclass()), Stream.of(type.getInterfaces()));
        return Stream.concat(Stream.of(type), direct.flatMap(GuardWarnings::typeAndSupertypes));
    }
}
