package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.holdfast.client.InMemoryLocks;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.quartz.JobBuilder;
import org.quartz.JobDetail;
import org.quartz.JobExecutionContext;
import org.quartz.SimpleScheduleBuilder;
import org.quartz.TriggerBuilder;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.scheduling.annotation.EnableScheduling;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.scheduling.quartz.QuartzJobBean;
import org.springframework.scheduling.quartz.SchedulerFactoryBean;
import org.springframework.scheduling.quartz.SpringBeanJobFactory;

/** Each application starts while another pod leads. */
@Timeout(90)
@SuppressWarnings("NullAway.Init") // Spring injects the fields.
class SchedulersTest {

    private final InMemoryLocks locks = new InMemoryLocks();
    private final ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
    private final Semaphore mayResign = new Semaphore(0);
    private final Runs runs = new Runs();
    private final Warnings warnings = new Warnings();
    private final ApplicationContextRunner application =
            Applications.with(locks).withBean(Runs.class, () -> runs).withPropertyValues("holdfast.leader=reports");

    static class Runs {
        final List<String> names = new CopyOnWriteArrayList<>();
    }

    @BeforeEach
    void letAnotherPodLead() throws InterruptedException {
        Semaphore leads = new Semaphore(0);
        threads.submit(() -> {
            locks.pod().leader("reports").run(_ -> {
                leads.release();
                mayResign.acquire();
            });
            return true;
        });
        leads.acquire();
    }

    @AfterEach
    void end() {
        threads.shutdownNow();
        warnings.close();
    }

    private void assertOnlyTheLeaderRuns(String... names) {
        await().during(Duration.ofMillis(500)).until(runs.names::isEmpty);
        mayResign.release();
        await().atMost(Duration.ofSeconds(30)).until(() -> runs.names.containsAll(List.of(names)));
    }

    @EnableScheduling
    static class Daily {
        @Autowired
        Runs runs;

        @Scheduled(fixedRateString = "${period:P1D}")
        @LeaderOnly
        void report() {
            runs.names.add("daily");
        }
    }

    @Test
    void firstRunWaitsForTheFirstElectionAndALongPeriodGetsAWarning() {
        application.withBean(Daily.class).run(_ -> assertOnlyTheLeaderRuns("daily"));

        assertThat(runs.names).hasSize(1);
        assertThat(warnings.texts).singleElement().asString().contains("Daily.report", "cron", "once");
    }

    @EnableScheduling
    static class Late {

        @Scheduled(initialDelayString = "PT10M", fixedDelayString = "PT10M")
        @LeaderOnly
        void report() {}
    }

    @Test
    @Timeout(9) // Less than a lease.
    void callThatIsNotScheduledDoesNotWait() {
        application
                .withBean(Late.class)
                .run(context -> context.getBean(Late.class).report());

        assertThat(warnings.texts).isEmpty();
    }

    @EnableScheduling
    static class Invoices {
        @Autowired
        Reminders reminders;

        @Scheduled(fixedDelay = 20)
        @LeaderOnly
        void send() {
            reminders.add("invoices");
        }
    }

    static class Reminders {
        @Autowired
        Invoices invoices;

        @Autowired
        Runs runs;

        void add(String name) {
            runs.names.add(name);
        }

        @Scheduled(fixedDelay = 20)
        @LeaderOnly
        void send() {
            add("reminders");
        }
    }

    @Test
    void beansThatInjectEachOtherAreGuarded() {
        application
                .withAllowCircularReferences(true)
                .withBean(Invoices.class)
                .withBean(Reminders.class)
                .run(_ -> assertOnlyTheLeaderRuns("invoices", "reminders"));

        assertThat(warnings.texts).isEmpty();
    }

    @EnableScheduling
    static class Hidden {
        @Autowired
        Hidden self;

        @Scheduled(fixedDelay = 1000)
        @SuppressWarnings("UnusedMethod")
        private void clean() {}

        @LeaderOnly
        void send() {}
    }

    static class HiddenAndScheduled extends Hidden {
        @Override
        @Scheduled(fixedDelay = 20)
        @LeaderOnly
        void send() {}
    }

    @Test
    void cycleThatLeavesAScheduledMethodUnguardedStopsTheStart() {
        application
                .withAllowCircularReferences(true)
                .withBean(HiddenAndScheduled.class)
                .run(context -> assertThat(context)
                        .getFailure()
                        .rootCause()
                        .hasMessageContainingAll("HiddenAndScheduled.send", "circular reference", "@Lazy"));
    }

    @Test
    void cycleWhoseGuardedMethodIsNotScheduledStartsWithAWarning() {
        application
                .withAllowCircularReferences(true)
                .withBean(Hidden.class)
                .run(context -> assertThat(context).hasNotFailed());

        assertThat(warnings.texts).singleElement().asString().contains("circular reference", "@Lazy");
    }

    public static class Report extends QuartzJobBean {
        @Autowired
        Runs runs;

        @Override
        @LeaderOnly("reports")
        protected void executeInternal(JobExecutionContext context) {
            runs.names.add("quartz");
        }
    }

    static class Quartz {

        @Bean
        JobDetail job() {
            return JobBuilder.newJob(Report.class).storeDurably().build();
        }

        @Bean
        SchedulerFactoryBean scheduler(JobDetail job, ApplicationContext context) {
            SpringBeanJobFactory jobs = new SpringBeanJobFactory();
            jobs.setApplicationContext(context);
            SchedulerFactoryBean scheduler = new SchedulerFactoryBean();
            scheduler.setJobFactory(jobs);
            scheduler.setJobDetails(job);
            scheduler.setTriggers(TriggerBuilder.newTrigger()
                    .forJob(job)
                    .withSchedule(SimpleScheduleBuilder.simpleSchedule()
                            .withIntervalInMilliseconds(100)
                            .repeatForever())
                    .build());
            return scheduler;
        }
    }

    @Test
    void quartzJobIsGuarded() {
        application.withBean(Quartz.class).run(_ -> assertOnlyTheLeaderRuns("quartz"));

        assertThat(warnings.texts).isEmpty();
    }

    @Test
    void quartzJobThatCannotBeGuardedOrHasASharedStoreStopsTheStart() {
        ApplicationContextRunner withJob = application.withBean(JobDetail.class, new Quartz()::job);

        withJob.withPropertyValues("spring.aop.proxy-target-class=false")
                .run(context -> assertThat(context).getFailure().hasMessageContainingAll("executeInternal", "on this"));
        withJob.withPropertyValues("spring.quartz.job-store-type=jdbc")
                .run(context -> assertThat(context).getFailure().hasMessageContaining("gives each run to one pod"));
    }
}
