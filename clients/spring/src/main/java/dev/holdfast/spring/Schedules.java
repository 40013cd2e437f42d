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
 * Finds the {@link LeaderOnly} methods whose schedule counts from the start of the process. Their first run would come before
 * any election. A run by a cron expression must not wait, because the last leader may have done it already. Thread-safe.
 */
final class Schedules implements SmartInitializingSingleton {

    private static final Logger LOG = System.getLogger(Schedules.class.getName());

    /** Applications are rarely deployed more often, so a task with a shorter period still runs between two rollouts. */
    private static final Duration LONG_PERIOD = Duration.ofHours(1);

    private final ListableBeanFactory beans;
    private final Guards guards;
    private final Map<Method, FirstRun> pending = new ConcurrentHashMap<>();

    /**
     * @param delay from the start of the scheduler
     * @param period until the second run
     */
    record FirstRun(Duration delay, Duration period) {}

    Schedules(ListableBeanFactory beans, Guards guards) {
        this.beans = beans;
        this.guards = guards;
    }

    /** Has a result only for the first call of such a method. */
    Optional<FirstRun> takeFirstRun(Method method) {
        return Optional.ofNullable(pending.remove(method));
    }

    @Override
    public void afterSingletonsInstantiated() {
        List<Guard> all = guards.leaderOnly();
        if (all.isEmpty()) {
            return;
        }
        List<Task> tasks = beans.getBeansOfType(ScheduledTaskHolder.class, false, false).values().stream()
                .flatMap(holder -> holder.getScheduledTasks().stream())
                .map(ScheduledTask::getTask)
                .toList();
        for (Guard guard : all) {
            for (Task task : tasks) {
                if (calls(task, guard.method())) {
                    firstRun(task).ifPresent(run -> add(guard.method(), run));
                }
            }
        }
    }

    /** A task has the name of its method, as Actuator shows it. With a proxy of the JDK, that is the method of an interface. */
    private static boolean calls(Task task, Method method) {
        Class<?> type = method.getDeclaringClass();
        return Stream.concat(Stream.of(type), ClassUtils.getAllInterfacesForClassAsSet(type).stream())
                .anyMatch(each -> task.toString().equals(each.getName() + '.' + method.getName()));
    }

    private static Optional<FirstRun> firstRun(Task task) {
        if (task instanceof IntervalTask repeated) {
            return Optional.of(new FirstRun(repeated.getInitialDelayDuration(), repeated.getIntervalDuration()));
        }
        return task instanceof DelayedTask once
                ? Optional.of(new FirstRun(once.getInitialDelayDuration(), ChronoUnit.FOREVER.getDuration()))
                : Optional.empty();
    }

    private void add(Method method, FirstRun run) {
        pending.put(method, run);
        if (run.period().compareTo(LONG_PERIOD) >= 0) {
            LOG.log(
                    Level.WARNING,
                    "rollouts can keep {0} from running: its schedule begins with each process, and a pod that starts as a"
                            + " standby skips the first run; use a cron expression, or call Holdfast.once from a task with"
                            + " a short period",
                    Guard.nameOf(method));
        }
    }
}
