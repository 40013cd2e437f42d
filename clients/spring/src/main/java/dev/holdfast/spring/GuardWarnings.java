package dev.holdfast.spring;

import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Method;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.ResolvableType;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.core.env.Environment;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.annotation.SchedulingConfigurer;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * Warns at startup about uses of {@link LeaderOnly} or {@link Locked} that could lose or duplicate work. It never fails
 * the startup. Other frameworks are recognized only by their type names.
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
        for (Class<?> job : jobs) {
            try {
                guardedMethodRegistry.registerClass(job); // This also joins the job's election before its first run.
            } catch (IllegalStateException e) {
                LOG.log(Level.WARNING, "no pod will run this Quartz job: {0}", e.getMessage());
            }
        }
        Stream.concat(
                        jobs.stream(),
                        Stream.of(beanFactory.getBeanDefinitionNames()).flatMap(this::beanTypeOf))
                .distinct()
                .forEach(this::warnOfMisuse);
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

    private void warnOfMisuse(Class<?> type) {
        try {
            for (Method method : GuardedMethod.findAnnotatedMethods(type)) {
                boolean isLocked = AnnotatedElementUtils.hasAnnotation(method, Locked.class);
                (isLocked ? staleEntityWarning(method) : warningIfStandbyWouldLoseWork(type, method))
                        .or(() -> bypassedProxyWarning(type, method))
                        .ifPresent(warning -> LOG.log(
                                Level.WARNING,
                                "{0} on {1}: {2}",
                                isLocked ? "@Locked" : "@LeaderOnly",
                                GuardedMethod.qualifiedNameOf(method),
                                warning));
            }
        } catch (IllegalStateException | TypeNotPresentException | LinkageError e) {
            LOG.log(Level.DEBUG, () -> "a class that " + type + " needs is missing", e);
        }
    }

    /**
     * Returns a warning if a framework that calls this {@link LeaderOnly} method would lose work. In a standby the
     * method returns immediately, which web, messaging, batch, job and event frameworks treat as success.
     */
    private Optional<String> warningIfStandbyWouldLoseWork(Class<?> type, Method method) {
        if (hasAnyAnnotation(method, Set.of("RequestMapping", "HttpExchange", "HttpMethod"))) {
            return Optional.of("a standby responds with success, and does nothing; " + REMOVE_LEADER_ONLY_HINT
                    + ", or send the requests only to the leader, with exposure.service of the lock");
        }
        if (isMessageListener(method) || overridesMethodOf(type, method, ".*(MessageListener|MessageHandler)")) {
            return Optional.of("a standby acknowledges its messages, which are then lost; " + REMOVE_LEADER_ONLY_HINT
                    + ", or set autoStartup to false, and start and stop the listener with OnGrantedEvent and"
                    + " OnRevokedEvent");
        }
        if (overridesMethodOf(type, method, "org\\.springframework\\.batch\\..*")) {
            return Optional.of(
                    "in a standby, the step completes without its work; put @LeaderOnly on the scheduled method"
                            + " that launches the job");
        }
        boolean hasSharedStore = "jdbc".equalsIgnoreCase(environment.getProperty("spring.quartz.job-store-type"));
        if (hasAnyAnnotation(method, Set.of("Recurring", "Job", "XxlJob"))
                || (hasSharedStore && overridesMethodOf(type, method, "org\\.quartz\\.Job|.*\\.QuartzJobBean"))) {
            return Optional.of(
                    "its scheduler gives each run to one pod, and a standby skips it; " + REMOVE_LEADER_ONLY_HINT);
        }
        if (GuardedMethod.listenedEventTypes(method)
                .anyMatch(event -> !event.getName().contains(".integration.leader."))) {
            return Optional.of("an event reaches only the process that has published it, and a standby drops it; "
                    + REMOVE_LEADER_ONLY_HINT + ", or store the work for a scheduled @LeaderOnly method");
        }
        return Optional.empty();
    }

    static boolean isMessageListener(Method method) {
        return hasAnyAnnotation(method, MESSAGE_LISTENER_ANNOTATIONS);
    }

    private static Optional<String> staleEntityWarning(Method method) {
        return IntStream.range(0, method.getParameterCount())
                .mapToObj(index -> ResolvableType.forMethodParameter(method, index))
                .flatMap(type -> Stream.concat(Stream.of(type, type.getComponentType()), Stream.of(type.getGenerics())))
                .map(ResolvableType::toClass)
                .filter(type -> hasAnyAnnotation(type, Set.of("Entity", "MappedSuperclass", "Table", "Document")))
                .findFirst()
                .map(entity ->
                        "its " + entity.getSimpleName() + " is read before the key is acquired, so an update can be"
                                + " lost; pass the id, and read the entity inside the method, as in @Locked(key = \"#id\")"
                                + " @Transactional void change(long id) { repository.findById(id) ... }");
    }

    /**
     * Returns a warning if the bean appears to pass {@code this} to a scheduler, which would bypass the proxy.
     * {@link SelfInvocationDetector} cannot detect that.
     */
    private static Optional<String> bypassedProxyWarning(Class<?> type, Method method) {
        boolean schedules = SchedulingConfigurer.class.isAssignableFrom(type)
                || (overridesMethodOf(type, method, "java\\.lang\\.Runnable")
                        && Stream.of(type.getDeclaredFields())
                                .anyMatch(field -> TaskScheduler.class.isAssignableFrom(field.getType())
                                        || Executor.class.isAssignableFrom(field.getType())));
        return schedules && !hasAnyAnnotation(method, Set.of("Scheduled", "Schedules"))
                ? Optional.of(
                        "if this bean schedules the method itself, the calls do not pass Spring's proxy, and all pods"
                                + " run it; use @Scheduled, or move the method to another bean")
                : Optional.empty();
    }

    private static boolean hasAnyAnnotation(AnnotatedElement element, Set<String> simpleNames) {
        return MergedAnnotations.from(element, SearchStrategy.TYPE_HIERARCHY).stream()
                .anyMatch(
                        annotation -> simpleNames.contains(annotation.getType().getSimpleName()));
    }

    /**
     * Whether a matching supertype declares a method with the same name.
     *
     * @param supertypePattern a regular expression for the qualified names of the supertypes to search
     */
    private static boolean overridesMethodOf(Class<?> type, Method method, String supertypePattern) {
        return typeAndSupertypes(type)
                .filter(each -> each != type && each.getName().matches(supertypePattern))
                .flatMap(each -> Stream.of(each.getDeclaredMethods()))
                .anyMatch(inherited -> inherited.getName().equals(method.getName()));
    }

    private static Stream<Class<?>> typeAndSupertypes(Class<?> type) {
        Stream<Class<?>> direct =
                Stream.concat(Stream.ofNullable(type.getSuperclass()), Stream.of(type.getInterfaces()));
        return Stream.concat(Stream.of(type), direct.flatMap(GuardWarnings::typeAndSupertypes));
    }
}
