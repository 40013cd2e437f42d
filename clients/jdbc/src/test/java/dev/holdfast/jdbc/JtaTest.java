package dev.holdfast.jdbc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.arjuna.ats.internal.jta.transaction.arjunacore.TransactionSynchronizationRegistryImple;
import io.agroal.api.AgroalDataSource;
import io.agroal.api.configuration.supplier.AgroalDataSourceConfigurationSupplier;
import io.agroal.narayana.NarayanaTransactionIntegration;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.PersistenceConfiguration;
import jakarta.persistence.PersistenceUnitTransactionType;
import jakarta.transaction.HeuristicMixedException;
import jakarta.transaction.RollbackException;
import jakarta.transaction.TransactionManager;
import java.io.StringReader;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.postgresql.Driver;
import org.postgresql.PGConnection;
import org.postgresql.ds.PGSimpleDataSource;
import org.postgresql.xa.PGXADataSource;

/** Tests the fence with Narayana and Agroal, as in Quarkus. They commit the pool's own connection, beneath the fence. */
@PostgresServer.Required
@Tag("slice-java-libraries")
class JtaTest extends TwoHolders {

    private final TransactionManager jta = com.arjuna.ats.jta.TransactionManager.transactionManager();

    @AfterEach
    void rollBack() throws Exception {
        if (jta.getTransaction() != null) {
            jta.rollback();
        }
    }

    private FencedDataSource agroal(Class<?> provider) throws SQLException {
        var integration = new NarayanaTransactionIntegration(jta, new TransactionSynchronizationRegistryImple());
        return new FencedDataSource(closeLater(AgroalDataSource.from(new AgroalDataSourceConfigurationSupplier()
                .connectionPoolConfiguration(pool -> pool.maxSize(2)
                        .transactionIntegration(integration)
                        .connectionFactoryConfiguration(
                                factory -> factory.jdbcUrl(postgres.jdbcUrl()).connectionProviderClass(provider))))));
    }

    /** Writes in the running transaction. Returns the connection, which is still open if the test says so. */
    private static Connection write(FencedDataSource fenced, String body, boolean closesFirst) throws SQLException {
        Connection connection = fenced.getConnection();
        write(connection, body);
        if (closesFirst) {
            connection.close();
        }
        return connection;
    }

    /** The first holder does nothing until the next one has committed, as if it were frozen. */
    @ParameterizedTest
    @CsvSource({
        "org.postgresql.Driver,true",
        "org.postgresql.Driver,false",
        "org.postgresql.xa.PGXADataSource,true",
        "org.postgresql.xa.PGXADataSource,false"
    })
    void frozenHolderNeitherCommitsNorBlocksTheNext(Class<?> provider, boolean closesFirst) throws Exception {
        FencedDataSource fenced = agroal(provider);
        fenced.run(lease, () -> {
            jta.begin();
            Connection first = write(fenced, "first", closesFirst);
            jta.commit();
            first.close();

            jta.begin();
            Connection second = write(fenced, "stale", closesFirst);
            takeOver();
            assertThatThrownBy(jta::commit).isInstanceOfAny(RollbackException.class, HeuristicMixedException.class);
            second.close();
        });

        assertThat(reports()).containsExactly("first", "next");
    }

    @Test
    void staleHolderCannotWriteInANewTransaction() throws Exception {
        FencedDataSource fenced = agroal(Driver.class);
        fenced.run(lease, () -> {
            takeOver();
            jta.begin();
            try (Connection connection = fenced.getConnection()) {
                assertThatThrownBy(() -> write(connection, "stale")).isInstanceOf(StaleTokenException.class);
                assertThatThrownBy(() -> write(connection, "stale")).isInstanceOf(StaleTokenException.class);
            }
            jta.commit();
        });

        assertThat(reports()).containsExactly("next");
    }

    @Test
    void commitsInTwoPhases() throws Exception {
        FencedDataSource fenced = agroal(PGXADataSource.class);
        FencedDataSource other = agroal(PGXADataSource.class);
        fenced.run(lease, () -> {
            jta.begin();
            write(fenced, "first", true);
            write(other, "first elsewhere", true);
            jta.commit();

            jta.begin();
            write(fenced, "stale", true);
            write(other, "stale elsewhere", true);
            takeOver();
            assertThatThrownBy(jta::commit).isInstanceOfAny(RollbackException.class, HeuristicMixedException.class);
        });

        assertThat(reports()).containsExactly("first", "first elsewhere", "next");
    }

    @Test
    void closeKeepsTheTransactionOfCodeThatSwitchesAutoCommitOff() throws Exception {
        FencedDataSource fenced = agroal(Driver.class);
        fenced.run(lease, () -> {
            jta.begin();
            try (Connection connection = fenced.getConnection()) {
                connection.setAutoCommit(false);
                write(connection, "first");
            }
            write(fenced, "second", true);
            jta.commit();
        });

        assertThat(reports()).containsExactly("first", "second");
    }

    @Test
    void staleHolderCannotCommitACopy() throws Exception {
        FencedDataSource fenced = agroal(Driver.class);
        fenced.run(lease, () -> {
            jta.begin();
            try (Connection connection = fenced.getConnection()) {
                connection
                        .unwrap(PGConnection.class)
                        .getCopyAPI()
                        .copyIn("COPY report FROM STDIN", new StringReader("stale"));
            }
            takeOver();
            assertThatThrownBy(jta::commit).isInstanceOf(RollbackException.class);
        });

        assertThat(reports()).containsExactly("next");
    }

    @Test
    void transactionCanSetItsModeFirst() throws Exception {
        FencedDataSource fenced = agroal(Driver.class);
        fenced.run(lease, () -> {
            jta.begin();
            try (Connection connection = fenced.getConnection();
                    Statement statement = connection.createStatement()) {
                statement.execute("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE");
                statement.execute("SET TRANSACTION READ ONLY");
                statement.execute("TABLE report");
            }
            takeOver();
            jta.commit();
        });
    }

    @Test
    void refusesWorkInATransactionThatBeganEarlier() throws Exception {
        FencedDataSource fenced = agroal(Driver.class);
        jta.begin();

        assertThatThrownBy(() -> fenced.run(lease, () -> write(fenced, "unchecked", true)))
                .hasMessageContaining("call FencedDataSource.run first, and begin the transaction inside it");
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void staleHolderCannotCommitWithHibernate(boolean flushesFirst) throws Exception {
        FencedDataSource fenced = agroal(Driver.class);
        EntityManagerFactory factory = closeLater(new PersistenceConfiguration("reports")
                .managedClass(Report.class)
                .transactionType(PersistenceUnitTransactionType.JTA)
                .property("hibernate.connection.datasource", fenced)
                .createEntityManagerFactory());
        fenced.run(lease, () -> {
            jta.begin();
            try (EntityManager entities = factory.createEntityManager()) {
                entities.persist(new Report("first"));
                jta.commit();

                jta.begin();
                entities.joinTransaction();
                entities.persist(new Report("stale"));
                if (flushesFirst) {
                    entities.flush();
                }
                takeOver();
                assertThatThrownBy(jta::commit).isInstanceOf(RollbackException.class);
            }
        });

        assertThat(reports()).containsExactly("first", "next");
    }

    /** Other pools let one connection take part in several transactions. The fence does not see where they end. */
    @Test
    void checksEachTransactionOfOneConnection() throws Exception {
        FencedDataSource fenced = new FencedDataSource(unfencedDataSource());
        fenced.run(lease, () -> {
            try (Connection connection = fenced.getConnection()) {
                Connection beneath = (Connection) connection.unwrap(PGConnection.class);
                beneath.setAutoCommit(false);
                write(connection, "first");
                beneath.commit();
                takeOver();

                assertThatThrownBy(() -> write(connection, "stale")).isInstanceOf(StaleTokenException.class);
                beneath.commit();
            }
        });

        assertThat(reports()).containsExactly("first", "next");
    }

    @Test
    void saysWhatToDoIfTheNextHolderMayNotEndTheSession() throws Exception {
        execute("CREATE ROLE other LOGIN; GRANT ALL ON fence, report TO other");
        PGSimpleDataSource other = unfencedDataSource();
        other.setUser("other");
        FencedDataSource fenced = agroal(Driver.class);
        fenced.run(lease, () -> {
            jta.begin();
            write(fenced, "first", true);
            assertThatThrownBy(() -> takeOver(other)).hasMessageContaining("grant pg_signal_backend");
            jta.commit(); // No newer holder has used the database.
        });
        takeOver(other);

        assertThat(reports()).containsExactly("first", "next");
    }
}
