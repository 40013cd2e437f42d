package dev.holdfast.jdbc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import com.zaxxer.hikari.HikariDataSource;
import dev.holdfast.client.Holdfast;
import dev.holdfast.client.InMemoryLocks;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import java.lang.ref.WeakReference;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.jdbc.datasource.DelegatingDataSource;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** With Spring Boot's open-in-view, Hibernate keeps its connection from a request's first read to its end. */
@PostgresServer.Required
@Tag("thorough")
@SuppressWarnings("NullAway.Init") // Each test begins with open.
class OpenInViewTest extends TwoHolders {

    private static final int POOL_SIZE = 10;

    private HikariDataSource pool;
    private FencedDataSource fenced;
    private EntityManagerFactory factory;
    private TransactionTemplate transactions;

    private interface Request {
        void handle(EntityManager entities) throws Exception;
    }

    private void open(boolean autoCommit) {
        pool = closeLater(new HikariDataSource());
        pool.setJdbcUrl(postgres.jdbcUrl());
        pool.setMaximumPoolSize(POOL_SIZE);
        pool.setAutoCommit(autoCommit);
        fenced = new FencedDataSource(pool);
        var bean = new LocalContainerEntityManagerFactoryBean();
        bean.setDataSource(fenced);
        bean.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
        bean.setManagedTypes(PersistenceManagedTypes.of(Report.class.getName()));
        bean.afterPropertiesSet();
        factory = closeLater(Objects.requireNonNull(bean.getObject()));
        transactions = new TransactionTemplate(new JpaTransactionManager(factory));
    }

    /** Does what Spring's interceptor does, and reads first. With auto-commit off, only a commit ends that read. */
    private void inView(Request request) throws Exception {
        try (EntityManager entities = factory.createEntityManager()) {
            TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(entities));
            if (pool.isAutoCommit()) {
                entities.find(Report.class, "none");
            } else {
                transactions.executeWithoutResult(transaction -> entities.find(Report.class, "none"));
            }
            request.handle(entities);
        } finally {
            TransactionSynchronizationManager.unbindResource(factory);
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void requestsThatHoldTheWholePoolSucceed(boolean autoCommit) throws Exception {
        open(autoCommit);
        CountDownLatch poolIsEmpty = new CountDownLatch(POOL_SIZE);
        try (Holdfast pod = new InMemoryLocks().pod();
                ExecutorService threads = Executors.newCachedThreadPool()) {
            List<Future<?>> requests = new ArrayList<>();
            for (int id = 0; id < 30; id++) {
                String key = "parcel-" + id;
                requests.add(threads.submit(() -> {
                    inView(entities -> {
                        poolIsEmpty.countDown();
                        poolIsEmpty.await();
                        pod.withKey(
                                "parcels",
                                key,
                                Duration.ZERO,
                                held -> fenced.run(
                                        held,
                                        () -> transactions.executeWithoutResult(
                                                transaction -> entities.persist(new Report(key)))));
                    });
                    return true;
                }));
            }
            for (Future<?> request : requests) {
                request.get();
            }
        }

        assertThat(reports()).hasSize(30);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void staleHolderCannotCommitOnTheOlderConnection(boolean autoCommit) throws Exception {
        open(autoCommit);

        inView(entities -> {
            assertThat(pool.getHikariPoolMXBean().getActiveConnections()).isOne();
            fenced.run(lease, () -> {
                transactions.executeWithoutResult(transaction -> entities.persist(new Report("first")));
                assertThatThrownBy(() -> transactions.executeWithoutResult(transaction -> {
                            entities.persist(new Report("stale"));
                            assertDoesNotThrow(() -> takeOver());
                        }))
                        .hasRootCauseInstanceOf(StaleTokenException.class);
            });
        });

        assertThat(reports()).containsExactly("first", "next");
    }

    /** That thread could begin a transaction while the token is stored. */
    @Test
    void connectionOfAnotherThreadStoresNoToken() throws Exception {
        fenced = new FencedDataSource(unfencedDataSource());
        try (Connection connection = fenced.getConnection();
                ExecutorService other = Executors.newSingleThreadExecutor()) {
            other.submit(() -> {
                        write(connection, "elsewhere");
                        return true;
                    })
                    .get();
            fenced.run(lease, () -> {});

            execute(
                    "INSERT INTO report SELECT 'untouched' FROM pg_stat_activity WHERE query LIKE 'INSERT INTO report VALUES%'");
        }

        assertThat(reports()).containsExactly("elsewhere", "untouched");
    }

    @Test
    void threadDoesNotKeepAConnectionThatWasNeverClosed() throws SQLException {
        List<WeakReference<Connection>> opened = new ArrayList<>();
        fenced = new FencedDataSource(new DelegatingDataSource(unfencedDataSource()) {
            @Override
            public Connection getConnection() throws SQLException {
                Connection connection = super.getConnection();
                opened.add(new WeakReference<>(connection));
                return connection;
            }
        });

        assertThat(fenced.getConnection().isClosed()).isFalse();
        System.gc();

        assertThat(opened.getFirst().get()).isNull();
    }
}
