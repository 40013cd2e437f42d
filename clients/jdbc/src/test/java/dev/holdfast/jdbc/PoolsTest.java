package dev.holdfast.jdbc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;

import com.zaxxer.hikari.HikariDataSource;
import io.agroal.api.AgroalDataSource;
import io.agroal.api.configuration.supplier.AgroalDataSourceConfigurationSupplier;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.PersistenceConfiguration;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.function.Consumer;
import java.util.stream.Stream;
import javax.sql.DataSource;
import org.apache.commons.dbcp2.BasicDataSource;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.transaction.TransactionException;
import org.springframework.transaction.support.TransactionTemplate;

/** Tests the fence with the common pools, each with auto-commit on and off, and with Spring's transactions. */
@PostgresServer.Required
@Tag("thorough")
class PoolsTest extends TwoHolders {

    enum Pool {
        HIKARI,
        DBCP,
        AGROAL,
        TOMCAT
    }

    static Stream<Arguments> pools() {
        return Stream.of(Pool.values()).flatMap(pool -> Stream.of(true, false).map(on -> Arguments.of(pool, on)));
    }

    /** Each pool has one connection, so that the next user gets what the last one left. */
    private DataSource open(Pool kind, boolean autoCommit) throws SQLException {
        return switch (kind) {
            case HIKARI -> {
                HikariDataSource pool = closeLater(new HikariDataSource());
                pool.setJdbcUrl(postgres.jdbcUrl());
                pool.setMaximumPoolSize(1);
                pool.setAutoCommit(autoCommit);
                yield pool;
            }
            case DBCP -> {
                BasicDataSource pool = closeLater(new BasicDataSource());
                pool.setUrl(postgres.jdbcUrl());
                pool.setMaxTotal(1);
                pool.setDefaultAutoCommit(autoCommit);
                yield pool;
            }
            case AGROAL ->
                closeLater(AgroalDataSource.from(new AgroalDataSourceConfigurationSupplier()
                        .connectionPoolConfiguration(pool -> pool.maxSize(1)
                                .connectionFactoryConfiguration(factory ->
                                        factory.jdbcUrl(postgres.jdbcUrl()).autoCommit(autoCommit)))));
            case TOMCAT -> {
                var pool = new org.apache.tomcat.jdbc.pool.DataSource();
                AutoCloseable closing = pool::close;
                closeLater(closing);
                pool.setDriverClassName("org.postgresql.Driver");
                pool.setUrl(postgres.jdbcUrl());
                pool.setInitialSize(1);
                pool.setMinIdle(1);
                pool.setMaxIdle(1);
                pool.setMaxActive(1);
                pool.setDefaultAutoCommit(autoCommit);
                yield pool;
            }
        };
    }

    @ParameterizedTest
    @MethodSource("pools")
    void poolCannotCommitWhatInterruptedWorkLeftOpen(Pool kind, boolean autoCommit) throws Exception {
        DataSource pool = open(kind, autoCommit);
        FencedDataSource fenced = new FencedDataSource(pool);

        assertThatThrownBy(() -> fenced.run(lease, () -> {
                    try (Connection connection = fenced.getConnection()) {
                        connection.setAutoCommit(false);
                        write(connection, "half");
                        throw new InterruptedException();
                    }
                }))
                .isInstanceOf(InterruptedException.class);
        try (Connection unguarded = pool.getConnection()) {
            unguarded.setAutoCommit(true);
        }
        takeOver(pool);

        assertThat(reports()).containsExactly("next");
    }

    /** These pools keep a transaction open. The fence cannot roll it back at close, because JTA looks the same. */
    @ParameterizedTest
    @CsvSource({"AGROAL", "TOMCAT"})
    void nextWorkDoesNotCommitATransactionThatThePoolKept(Pool kind) throws Exception {
        DataSource pool = open(kind, false);
        FencedDataSource fenced = new FencedDataSource(pool);

        fenced.run(lease, () -> {
            try (Connection connection = fenced.getConnection()) {
                write(connection, "half");
            }
        });
        takeOver(pool);

        assertThat(reports()).containsExactly("next");
    }

    @ParameterizedTest
    @MethodSource("pools")
    void staleHolderCannotCommitWithSpring(Pool kind, boolean autoCommit) throws Exception {
        FencedDataSource fenced = new FencedDataSource(open(kind, autoCommit));
        JdbcTemplate sql = new JdbcTemplate(fenced);

        commitThenStall(
                fenced,
                new TransactionTemplate(new JdbcTransactionManager(fenced)),
                body -> sql.update("INSERT INTO report VALUES (?)", body));
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void staleHolderCannotCommitWithJpa(boolean autoCommit) throws Exception {
        FencedDataSource fenced = new FencedDataSource(open(Pool.HIKARI, autoCommit));
        EntityManagerFactory factory = closeLater(new PersistenceConfiguration("reports")
                .managedClass(Report.class)
                .property("hibernate.connection.datasource", fenced)
                .createEntityManagerFactory());
        EntityManager entities = SharedEntityManagerCreator.createSharedEntityManager(factory);

        commitThenStall(
                fenced,
                new TransactionTemplate(new JpaTransactionManager(factory)),
                body -> entities.persist(new Report(body)));
    }

    private void commitThenStall(FencedDataSource fenced, TransactionTemplate transactions, Consumer<String> write)
            throws Exception {
        fenced.run(lease, () -> {
            transactions.executeWithoutResult(transaction -> write.accept("first"));
            assertThatThrownBy(() -> transactions.executeWithoutResult(transaction -> {
                        write.accept("stale");
                        assertDoesNotThrow(() -> takeOver());
                    }))
                    .isInstanceOfAny(DataAccessException.class, TransactionException.class);
        });

        assertThat(reports()).containsExactly("first", "next");
    }
}
