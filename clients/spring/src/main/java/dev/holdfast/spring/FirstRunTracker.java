package dev.holdfast.spring;

import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.lang.reflect.Method;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.scheduling.config.DelayedTask;
import org.springframework.scheduling.config.IntervalTask;
import org.springframework.scheduling.config.ScheduledTask;
import org.springframework.scheduling.config.ScheduledTaskHolder;
import org.springframework.scheduling.config.Task;
import org.springframework.util.ClassUtils;

/**
 * Tracks the first run of each {@link LeaderOnly} method that is scheduled relative to startup, as with a fixed rate or
 * delay. That run can be due before a leader is elected. It would then be skipped, so it waits for the election
 * instead. A cron task does not wait: it is due at the same time in all pods, so the previous leader may already have
 * run it. Thread-safe.
 */
final class FirstRunTracker implements SmartInitializingSingleton {

    private static final Logger LOG = System.getLogger(FirstRunTracker.class.getName());

    /**
     * The period of a scheduled task from which a warning is logged. Each rollout restarts the task's schedule, so a
     * task may never run if rollouts are more frequent than its period. Shorter periods cause no warning, because
     * applications are rarely deployed that often.
     */
    private static final Duration MIN_TASK_PERIOD_THAT_CAUSES_WARNING = Duration.ofHours(1);

    private final ListableBeanFactory beanFactory;
    private final GuardedMethodRegistry guardedMethodRegistry;
    private final Map<Method, FirstRun> pendingFirstRuns = new ConcurrentHashMap<>();

    /**
     * The timing of a scheduled task's first run.
     *
     * @param initialDelay the time from the start of the scheduler to the first run
     * @param period the time from the first run to the second
     */
    record FirstRun(Duration initialDelay, Duration period) {}

    FirstRunTracker(ListableBeanFactory beanFactory, GuardedMethodRegistry guardedMethodRegistry) {
        this.beanFactory = beanFactory;
        this.guardedMethodRegistry = guardedMethodRegistry;
    }

    /**
     * Removes and returns the method's pending first run. The result is empty for later calls and for untracked
     * methods.
     */
    Optional<FirstRun> removePendingFirstRun(Method method) {
        return Optional.ofNullable(pendingFirstRuns.remove(method));
    }

    @Override
    public void afterSingletonsInstantiated() {
        List<GuardedMethod> all = guardedMethodRegistry.leaderOnlyMethods();
        if (all.isEmpty()) {
            return;
        }
        List<Task> tasks = beanFactory.getBeansOfType(ScheduledTaskHolder.class, false, false).values().stream()
                .flatMap(holder -> holder.getScheduledTasks().stream())
                .map(ScheduledTask::getTask)
                .toList();
        for (GuardedMethod guardedMethod : all) {
            for (Task task : tasks) {
                if (invokesMethod(task, guardedMethod.method())) {
                    firstRunTimingOf(task).ifPresent(run -> addPendingFirstRun(guardedMethod.method(), run));
                }
            }
        }
    }

    /**
     * Whether the scheduled task invokes the method. It compares the task's string form, which is the qualified method
     * name that Actuator shows. With a JDK proxy, that name is qualified by an interface.
     */
    private static boolean invokesMethod(Task task, Method method) {
        Class<?> type = method.getDeclaringClass();
        return Stream.concat(Stream.of(type), ClassUtils.getAllInterfacesForClassAsSet(type).stream())
                .anyMatch(each -> task.toString().equals(each.getName() + '.' + method.getName()));
    }

    private static Optional<FirstRun> firstRunTimingOf(Task task) {
        if (task instanceof IntervalTask repeated) {
            return Optional.of(new FirstRun(repeated.getInitialDelayDuration(), repeated.getIntervalDuration()));
        }
        return task instanceof DelayedTask once
                ? Optional.of(new FirstRun(once.getInitialDelayDuration(), ChronoUnit.FOREVER.getDuration()))
                : Optional.empty();
    }

    private void addPendingFirstRun(Method method, FirstRun run) {
        pendingFirstRuns.put(method, run);
        if (run.period().compareTo(MIN_TASK_PERIOD_THAT_CAUSES_WARNING) >= 0) {
            LOG.log(
                    Level.WARNING,
                    "rollouts can keep {0} from running: its schedule begins with each process, and a pod that starts as a"
                            + " standby skips the first run; use a cron expression, or call Holdfast.once from a task with"
                            + " a short period",
                    GuardedMethod.qualifiedNameOf(method));
        }
    }
}
