package dev.holdfast.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.client.Holdfast;
import dev.holdfast.client.InMemoryLocks;
import dev.holdfast.client.Lease;
import dev.holdfast.jdbc.FencedDataSource;
import dev.holdfast.jdbc.StaleTokenException;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.Id;
import jakarta.persistence.PersistenceContext;
import java.io.IOException;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.locks.Lock;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.test.context.ContextConfiguration;
import org.springframework.test.context.TestContextManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.event.TransactionalEventListener;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** Keys and transactions, with Hibernate, a small pool and a fence. */
@Timeout(90)
class LockedTest {

    private final InMemoryLocks locks = new InMemoryLocks();
    private final HikariDataSource pool = new HikariDataSource();
    private final JdbcTemplate sql = new JdbcTemplate(pool);
    private final AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext();
    private final Warnings warnings = new Warnings();

    @Entity(name = "account")
    public static class Account {
        @Id
        long id;

        long balance;
    }

    interface Step {
        void run() throws Exception;
    }

    static class Accounts {
        @PersistenceContext
        @SuppressWarnings("NullAway.Init")
        EntityManager entities;

        public EntityManager entitiesOfThread() {
            return entities;
        }

        @Locked(lock = "orders", key = "#id", waitFor = "${wait:30s}")
        @Transactional
        public long add(long id, Step beforeCommit) throws Exception {
            long balance = ++entities.find(Account.class, id).balance;
            beforeCommit.run();
            return balance;
        }

        @Locked(lock = "orders", key = "#id", waitFor = "0s")
        public void hold(long id, Step step) throws Exception {
            step.run();
        }

        @Locked(lock = "orders", key = "'mail'", guardsRows = false)
        public void send(Step step) throws Exception {
            step.run();
        }

        @TransactionalEventListener
        @Locked(lock = "orders", key = "#id")
        @Transactional(propagation = Propagation.REQUIRES_NEW)
        public void addAfterCommit(Long id) {
            entities.find(Account.class, id).balance++;
        }

        @LeaderOnly("reports")
        @Transactional
        public void addAsLeader(Step beforeCommit) throws Exception {
            entities.find(Account.class, 1L).balance++;
            beforeCommit.run();
        }

        @LeaderOnly("reports")
        public void lead(Step step) throws Exception {
            step.run();
        }

        @Locked(lock = "orders", key = "1")
        @Transactional
        public void change(Step step) throws Exception {
            step.run();
        }
    }

    @EnableTransactionManagement(order = 0)
    static class Database {
        @Bean
        LocalContainerEntityManagerFactoryBean entityManagerFactory(DataSource database) {
            LocalContainerEntityManagerFactoryBean factory = new LocalContainerEntityManagerFactoryBean();
            factory.setDataSource(database);
            factory.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
            factory.setManagedTypes(PersistenceManagedTypes.of(Account.class.getName()));
            return factory;
        }

        @Bean
        PlatformTransactionManager transactionManager(EntityManagerFactory factory) {
            return new JpaTransactionManager(factory);
        }
    }

    @BeforeEach
    void start() {
        pool.setJdbcUrl("jdbc:h2:mem:" + UUID.randomUUID());
        pool.setMaximumPoolSize(3);
        pool.setConnectionTimeout(10_000);
        sql.execute("CREATE TABLE fence (lock VARCHAR(255) PRIMARY KEY, token BIGINT NOT NULL)");
        sql.execute(
                "CREATE TABLE account (id BIGINT PRIMARY KEY, balance BIGINT); INSERT INTO account VALUES (1, 0), (2, 0)");
        context.registerBean(InMemoryLocks.class, () -> locks);
        context.registerBean(DataSource.class, () -> new FencedDataSource(pool));
        context.register(Database.class, Accounts.class, HoldfastAutoConfiguration.class);
        context.refresh();
    }

    @AfterEach
    void stop() {
        warnings.close();
        context.close();
        pool.close();
    }

    private Accounts accounts() {
        return context.getBean(Accounts.class);
    }

    private long balance(long id) {
        return Objects.requireNonNull(sql.queryForObject("SELECT balance FROM account WHERE id = ?", Long.class, id));
    }

    private TransactionTemplate transactions() {
        return new TransactionTemplate(context.getBean(PlatformTransactionManager.class));
    }

    interface Request {
        void handle(Account readBefore) throws Exception;
    }

    /** Does what Spring's OpenEntityManagerInViewInterceptor does, for a request that first reads an account. */
    private boolean openInView(Request request) throws Exception {
        EntityManagerFactory factory = context.getBean(EntityManagerFactory.class);
        try (EntityManager entities = factory.createEntityManager()) {
            TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(entities));
            request.handle(entities.find(Account.class, 1L));
            return true;
        } finally {
            TransactionSynchronizationManager.unbindResource(factory);
        }
    }

    @Test
    void requestsThatHaveReadBeforeLoseNoUpdateAndLeaveTheHolderAConnection() throws Exception {
        Callable<Boolean> request = () -> openInView(_ -> accounts().add(1, () -> Thread.sleep(5)));
        try (ExecutorService threads = Executors.newCachedThreadPool()) {
            for (Future<Boolean> response : threads.invokeAll(Collections.nCopies(30, request))) {
                response.get();
            }
        }

        assertThat(balance(1)).isEqualTo(30);
        assertThat(warnings.texts).isEmpty();
    }

    @Test
    void entitiesWhoseChangesWouldBeLostAreRefused() {
        assertThatThrownBy(() -> openInView(account -> {
                    account.balance = 7;
                    accounts().add(2, () -> {});
                }))
                .hasMessageContaining("save them first");
    }

    @Test
    void entityThatWasReadBeforeIsCurrentAndItsChangeIsSaved() throws Exception {
        openInView(account -> {
            accounts().add(2, () -> {});
            sql.execute("UPDATE account SET balance = 10 WHERE id = 1; DELETE FROM account WHERE id = 2");

            accounts().change(() -> account.balance++);
        });

        assertThat(balance(1)).isEqualTo(11);
    }

    @Test
    void newerHolderRollsTheTransactionBack() {
        Step overtake = () -> sql.update("UPDATE fence SET token = token + 1 WHERE lock = 'orders/1'");

        assertThatThrownBy(() -> accounts().hold(1, () -> accounts().add(2, overtake)))
                .hasRootCauseInstanceOf(StaleTokenException.class);

        assertThat(balance(2)).isZero();
    }

    @Test
    void newerLeaderRollsTheTransactionBackAndKeepsTheNextRunFromStarting() throws Exception {
        await().until(context.getBean(LeaderStatus.class)::isLeader);
        accounts().addAsLeader(() -> {});
        Step overtake = () -> sql.update("UPDATE fence SET token = token + 1 WHERE lock = 'reports'");

        assertThatThrownBy(() -> accounts().addAsLeader(overtake)).hasRootCauseInstanceOf(StaleTokenException.class);
        assertThatThrownBy(() -> accounts().addAsLeader(() -> {}))
                .hasMessageContaining("addAsLeader has not run")
                .hasCauseInstanceOf(StaleTokenException.class);

        assertThat(balance(1)).isOne();
    }

    @Test
    void leaderMayStillFenceItselfAndLockAKey() throws Exception {
        await().until(context.getBean(LeaderStatus.class)::isLeader);
        FencedDataSource database = context.getBean(DataSource.class).unwrap(FencedDataSource.class);

        accounts().lead(() -> {
            database.run(
                    context.getBean(CurrentLease.class).get(), () -> accounts().addAsLeader(() -> {}));
            accounts().add(1, () -> {});
        });

        assertThat(balance(1)).isEqualTo(2);
    }

    @Test
    void nestsForDifferentKeysAndKnowsEachLease() throws Exception {
        CurrentLease current = context.getBean(CurrentLease.class);

        accounts().hold(1, () -> {
            accounts().add(2, () -> assertThat(current.get().fence()).isEqualTo("orders/2"));
            assertThat(current.get().fence()).isEqualTo("orders/1");
            assertThatThrownBy(() -> accounts().add(1, () -> {})).hasMessageContaining("already holds key \"1\"");
        });

        assertThat(balance(2)).isOne();
    }

    @Test
    void openTransactionIsRefused() {
        assertThatThrownBy(() -> accounts().add(1, () -> accounts().add(2, () -> {})))
                .hasMessageContainingAll("Accounts.add is already open", "put @Locked on");

        assertThat(balance(1) + balance(2)).isZero();
    }

    @Test
    void listenerLocksAfterTheCommitOfItsEvent() throws Exception {
        transactions().executeWithoutResult(_ -> context.publishEvent(1L));
        accounts().add(1, () -> context.publishEvent(2L));

        assertThat(balance(1)).isEqualTo(2);
        assertThat(balance(2)).isOne();
        assertThat(warnings.texts).isEmpty();
    }

    @Test
    void heldKeyAndAFailureAreDifferentErrors() throws Exception {
        Step fail = () -> {
            throw new IOException("the bank is closed");
        };
        assertThatThrownBy(() -> accounts().hold(1, fail)).isInstanceOf(IOException.class);

        assertThat(locks.pod().tryAcquire("orders", "1")).isPresent();

        assertThatThrownBy(() -> accounts().hold(1, fail)).isInstanceOf(KeyHeldException.class);
    }

    @Test
    void heldKeyMentionsNestingOnlyIfThisProcessHoldsIt() throws Exception {
        assertThat(locks.pod().tryAcquire("orders", "1")).isPresent();
        assertThat(holdfast().tryAcquire("orders", "2")).isPresent();

        assertThatThrownBy(() -> accounts().hold(1, () -> {}))
                .hasMessageContaining("key \"1\" of lock \"orders\"")
                .hasMessageNotContaining("nested");
        assertThatThrownBy(() -> accounts().hold(2, () -> {}))
                .isInstanceOf(KeyHeldException.class)
                .hasMessageContaining("nested");
    }

    private Holdfast holdfast() {
        return context.getBean(Holdfast.class);
    }

    private boolean isFree(String key) throws InterruptedException {
        return locks.pod().tryWithKey("orders", key, _ -> {});
    }

    private static void inTransaction(TransactionTemplate transactions, Step step) {
        transactions.executeWithoutResult(_ -> runUnchecked(step));
    }

    private static void runUnchecked(Step step) {
        try {
            step.run();
        } catch (Exception e) {
            throw new IllegalArgumentException(e);
        }
    }

    @Test
    void callsWithWorkAreRefusedInAWritableTransactionBeforeTheyWait() throws Exception {
        assertThat(locks.pod().tryAcquire("orders", "1")).isPresent();
        Duration hour = Duration.ofHours(1);

        for (Step call : List.<Step>of(
                () -> holdfast().withKey("orders", "1", hour, _ -> {}),
                () -> holdfast().tryWithKey("orders", "1", _ -> {}),
                () -> holdfast().tryWithKey("orders", "1", hour, _ -> {}),
                () -> holdfast().withKeys("orders", List.of("1", "2"), hour, _ -> {}),
                () -> holdfast().once("orders", "1", hour, _ -> {}))) {
            assertThatThrownBy(() -> inTransaction(transactions(), call))
                    .hasCauseInstanceOf(IllegalStateException.class)
                    .hasMessageContainingAll("\"1\"", "begin the transaction inside the work", "guardsRows(false)");
        }
    }

    @Test
    void keyThatGuardsNoRowsEndsInsideATransaction() {
        inTransaction(transactions(), () -> {
            sql.update("UPDATE account SET balance = 1");
            assertThat(holdfast().guardsRows(false).tryWithKey("orders", "mail", _ -> {}))
                    .isTrue();
            accounts().send(() -> assertThat(isFree("mail")).isFalse());
            assertThat(isFree("mail")).isTrue();
        });
    }

    @Test
    void readOnlyAndCommittedTransactionsAreNotRefused() {
        Step call = () -> {
            assertThat(holdfast().tryWithKey("orders", "1", _ -> {})).isTrue();
            assertThat(isFree("1")).isTrue();
        };
        TransactionTemplate readOnly = transactions();
        readOnly.setReadOnly(true);
        TransactionTemplate next = transactions();
        next.setPropagationBehavior(TransactionTemplate.PROPAGATION_REQUIRES_NEW);

        inTransaction(readOnly, call);
        inTransaction(
                transactions(),
                () -> TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                    @Override
                    public void afterCommit() {
                        runUnchecked(call);
                        assertThatThrownBy(() -> inTransaction(next, call)).hasMessageContaining("open transaction");
                    }
                }));
    }

    @ContextConfiguration(classes = UsersTest.Beans.class)
    static class UsersTest {
        @Configuration(proxyBeanMethods = false)
        static class Beans {
            @Bean
            PlatformTransactionManager transactionManager() {
                return new JdbcTransactionManager(new DriverManagerDataSource("jdbc:h2:mem:"));
            }
        }

        @Transactional
        public void pays() {}
    }

    @Test
    void transactionOfATestIsNotRefused() throws Exception {
        TestContextManager framework = new TestContextManager(UsersTest.class);
        UsersTest test = new UsersTest();
        Method method = UsersTest.class.getMethod("pays");
        framework.prepareTestInstance(test);
        framework.beforeTestMethod(test, method);
        try {
            assertThat(TransactionSynchronizationManager.isActualTransactionActive())
                    .isTrue();

            assertThat(holdfast().tryWithKey("orders", "1", _ -> {})).isTrue();
            accounts().hold(1, () -> assertThat(isFree("1")).isFalse());
            assertThat(isFree("1")).isTrue();
        } finally {
            framework.afterTestMethod(test, method, null);
        }
    }

    @Test
    void leaseThatIsClosedInATransactionIsReleasedAfterIt() throws Exception {
        inTransaction(transactions(), () -> {
            holdfast().tryAcquire("orders", "1").orElseThrow().close();
            try (Lease done = holdfast().tryAcquire("orders", "2").orElseThrow()) {
                done.release(Duration.ofHours(1));
            }

            assertThat(isFree("1")).isFalse();
            assertThatThrownBy(() -> holdfast().acquire("orders", "1", Duration.ofHours(1)))
                    .hasMessageContaining("until its transaction ends");
        });

        assertThat(isFree("1")).isTrue();
        assertThat(holdfast().once("orders", "2", Duration.ofHours(1), _ -> {})).isFalse();
    }

    @Test
    @SuppressWarnings("LockNotBeforeTry")
    void registryKeepsALockUntilTheOutermostTransactionThatUnlockedItHasEnded() throws Exception {
        Lock lock = new HoldfastLockRegistry(holdfast(), "orders").obtain("1");
        Step lockAndUnlock = () -> {
            lock.lock();
            lock.unlock();
        };
        TransactionTemplate inner = transactions();
        inner.setPropagationBehavior(TransactionTemplate.PROPAGATION_REQUIRES_NEW);

        transactions()
                .executeWithoutResult(status -> runUnchecked(() -> {
                    lockAndUnlock.run();
                    inTransaction(inner, lockAndUnlock);

                    assertThat(isFree("1")).isFalse();
                    assertThat(CompletableFuture.supplyAsync(lock::tryLock).get())
                            .isFalse();
                    assertThatThrownBy(lock::unlock).isInstanceOf(IllegalMonitorStateException.class);
                    status.setRollbackOnly();
                }));

        assertThat(isFree("1")).isTrue();
        assertThat(CompletableFuture.supplyAsync(lock::tryLock).get()).isTrue();
    }

    @Test
    void registriesInsideTransactionsLoseNoUpdate() throws Exception {
        Callable<Boolean> request = () -> {
            Lock lock = new HoldfastLockRegistry(locks.pod(), "orders").obtain("1");
            inTransaction(transactions(), () -> {
                lock.lock();
                try {
                    accounts().entitiesOfThread().find(Account.class, 1L).balance++;
                } finally {
                    lock.unlock();
                }
            });
            return true;
        };
        try (ExecutorService threads = Executors.newFixedThreadPool(3)) {
            for (Future<Boolean> response : threads.invokeAll(Collections.nCopies(60, request))) {
                response.get();
            }
        }

        assertThat(balance(1)).isEqualTo(60);
    }

    @Test
    void keyAfterAReadReloadsTheEntities() throws Exception {
        openInView(account -> {
            sql.execute("UPDATE account SET balance = 10 WHERE id = 1");

            holdfast().tryWithKey("orders", "1", _ -> inTransaction(transactions(), () -> account.balance++));
        });

        assertThat(balance(1)).isEqualTo(11);
        assertThat(warnings.texts).isEmpty();
    }

    @Test
    void keyAfterAnUnsavedChangeKeepsItAndGetsAWarning() throws Exception {
        openInView(account -> {
            account.balance = 7;

            holdfast()
                    .tryWithKey("orders", "1", _ -> assertThat(account.balance).isEqualTo(7));
        });

        assertThat(warnings.texts).singleElement().asString().contains("JPA does not read again");
    }

    @Test
    void contextThatClosesWaitsForTheCommitOfLockedWork() throws Exception {
        Accounts accounts = accounts();
        KeyWorkShutdown shutdown = context.getBean(KeyWorkShutdown.class);
        Thread closing = new Thread(context::close);

        accounts.add(1, () -> {
            closing.start();
            await().until(() -> !shutdown.isRunning() && closing.getState() != Thread.State.RUNNABLE);
            assertThat(context.isActive()).isTrue();
        });
        closing.join();

        assertThat(balance(1)).isOne();
        assertThat(isFree("1")).isTrue();
    }
}
