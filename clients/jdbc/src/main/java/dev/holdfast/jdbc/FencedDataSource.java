package dev.holdfast.jdbc;

import dev.holdfast.client.Lease;
import dev.holdfast.client.Shard;
import java.io.PrintWriter;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.sql.SQLTransientException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.logging.Logger;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;

/**
 * A DataSource for work that a lock guards. Within {@link #run}, a transaction commits only if no newer holder of the
 * lock has used this database. So a stalled holder cannot change anything, however late it continues.
 *
 * <p>Outside {@code run}, it behaves like the DataSource that it wraps. It needs PostgreSQL, MySQL, MariaDB or
 * H2, and a table:
 *
 * <pre>{@code
 * CREATE TABLE fence (lock TEXT PRIMARY KEY, token BIGINT NOT NULL);             -- PostgreSQL
 * CREATE TABLE fence (`lock` VARBINARY(255) PRIMARY KEY, token BIGINT NOT NULL); -- MySQL, MariaDB
 * CREATE TABLE fence (lock VARCHAR(255) PRIMARY KEY, token BIGINT NOT NULL);     -- H2
 * }</pre>
 *
 * <p>Libraries for tracing replace each DataSource bean by a proxy. So inject a {@code DataSource}, and call {@code
 * unwrap(FencedDataSource.class)} on it.
 *
 * <p>Thread-safe.
 */
public final class FencedDataSource implements DataSource {

    private final DataSource database;
    private final Table table;
    private final HeldConnections held = new HeldConnections();

    @SuppressWarnings("ThreadLocalUsage") // Each DataSource has its own.
    private final ThreadLocal<@Nullable ThreadFences> current = new ThreadLocal<>();

    /** Wraps a DataSource, and stores tokens in the table {@code fence}. Only transactions that use this wrapper are guarded. */
    public FencedDataSource(DataSource database) {
        this.database = database;
        this.table = Table.DEFAULT;
    }

    /**
     * Wraps a DataSource, and stores tokens in the given table. All holders of a lock must use the same one.
     *
     * @param table the name as SQL writes it, such as {@code public.fence}. With its schema, the table is found even if
     *     connections change their schema, as for tenants.
     * @throws IllegalArgumentException if the text is not the name of a table
     */
    public FencedDataSource(DataSource database, String table) {
        this.database = database;
        this.table = Table.named(table);
    }

    /**
     * Work that uses the database.
     *
     * @param <E> the exception that the work may throw
     */
    @FunctionalInterface
    public interface Work<E extends Exception> {

        void run() throws E;
    }

    /**
     * Runs work. The transactions that it begins on this thread commit only if no newer holder has used this database.
     * If the work uses other threads, call this method there too, with the same lease.
     *
     * <p>Statements outside a transaction can only read, because they have no commit that could be checked. The work
     * cannot use a transaction that began earlier, so begin JTA transactions inside it too.
     *
     * <p>Calls nest. While the inner work runs, a transaction commits only if the tokens of all calls are current. A lease
     * that already guards this thread adds nothing.
     *
     * <p>If this thread holds an idle connection of this DataSource, the token is stored on that one. Otherwise this
     * takes a connection for a moment. If the DataSource routes to several databases, choose one before this call.
     *
     * <p>If a transaction of the last holder keeps this token from being stored for half a second, this ends the session
     * of that transaction in PostgreSQL. In other databases, this waits some seconds and then fails.
     *
     * @param lease the lock that guards all of this work
     * @throws StaleTokenException if a newer holder has already used this database
     * @throws SQLFeatureNotSupportedException if this kind of database cannot keep a stalled holder out
     * @throws SQLException if the token cannot be stored, for example inside a JTA transaction
     * @throws IllegalStateException if this call would add a lease to guarded work that has a transaction open
     */
    public <E extends Exception> void run(Lease lease, Work<E> work) throws E, SQLException {
        guard(List.of(wanted(lease)), work);
    }

    /**
     * Runs the work of a shard, like {@link #run(Lease, Work)}. Each shard has a token of its own. So let the work change
     * only rows of this shard.
     */
    public <E extends Exception> void run(Shard shard, Work<E> work) throws E, SQLException {
        guard(List.of(new Wanted(new Fence(shard.fence(), shard.fencingToken(), table), shard::isHeld)), work);
    }

    /**
     * Runs work under several leases, like {@link #run(Lease, Work)}. Its transactions commit only if none of the locks
     * has had a newer holder in this database.
     *
     * @param leases as {@link dev.holdfast.client.Holdfast#withKeys} passes them. Only the values matter.
     * @throws IllegalArgumentException if there is no lease
     */
    public <E extends Exception> void run(Map<String, Lease> leases, Work<E> work) throws E, SQLException {
        if (leases.isEmpty()) {
            throw new IllegalArgumentException("guarded work needs at least one lease");
        }
        guard(leases.values().stream().map(this::wanted).toList(), work);
    }

    private Wanted wanted(Lease lease) {
        return new Wanted(new Fence(lease.fence(), lease.fencingToken(), table), lease::isHeld);
    }

    private <E extends Exception> void guard(List<Wanted> wanted, Work<E> work) throws E, SQLException {
        ThreadFences outer = guards();
        List<Wanted> added =
                wanted.stream().filter(each -> !each.isAmong(outer.fences())).toList();
        if (added.isEmpty()) {
            work.run();
            return;
        }
        if (!outer.fences().isEmpty()) {
            refuseOpenTransaction(added.get(0).fence());
        }
        current.set(store(added, outer));
        try {
            work.run();
        } finally {
            if (outer.fences().isEmpty()) {
                current.remove();
            } else {
                current.set(outer);
            }
        }
    }

    private ThreadFences guards() {
        return Objects.requireNonNullElse(current.get(), ThreadFences.NONE);
    }

    private List<Fence> fences() {
        return guards().fences();
    }

    /** Such a transaction may have read before the new token was stored, and would commit after the inner work. */
    private void refuseOpenTransaction(Fence added) throws SQLException {
        for (HeldConnection connection : held.ofThisThread()) {
            if (connection.isInTransaction()) {
                throw new IllegalStateException("this thread has a transaction open, which the token of "
                        + added.lock() + " cannot guard; take all locks first, and begin the transaction inside the"
                        + " innermost run, as in run(first, () -> run(second, () -> transaction)) or"
                        + " run(leases, () -> transaction)");
            }
        }
    }

    /** Stores the tokens on an idle connection of this thread, or else on one from the pool. */
    private ThreadFences store(List<Wanted> wanted, ThreadFences outer) throws SQLException {
        SQLException unfit = null;
        for (HeldConnection connection : held.ofOneDatabase()) {
            try {
                Optional<List<Fence>> stored = connection.lend(table, idle -> Wanted.store(wanted, idle));
                if (stored.isPresent()) {
                    return outer.withUnconfirmed(stored.get(), wanted, connection.database());
                }
            } catch (StaleTokenException | SQLTransientException e) {
                throw e; // Another connection would get the same.
            } catch (SQLException e) {
                unfit = e; // It may be broken, lead to a replica or to another database, or be streaming rows.
            }
        }
        try (Connection connection = database.getConnection()) {
            return outer.with(Wanted.store(wanted, connection));
        } catch (SQLException e) {
            if (unfit != null && !unfit.equals(e)) {
                e.addSuppressed(unfit);
            }
            throw e;
        }
    }

    @Override
    public Connection getConnection() throws SQLException {
        Connection connection = database.getConnection();
        if (!guards().unconfirmed().isEmpty()) {
            try {
                current.set(guards().confirmOn(connection));
            } catch (SQLException e) {
                try (connection) {
                    throw e;
                }
            }
        }
        return FencedConnection.of(connection, this::fences, held, /* hasOtherUser= */ false);
    }

    @Override
    public Connection getConnection(String username, String password) throws SQLException {
        return FencedConnection.of(
                database.getConnection(username, password), this::fences, held, /* hasOtherUser= */ true);
    }

    @Override
    public PrintWriter getLogWriter() throws SQLException {
        return database.getLogWriter();
    }

    @Override
    public void setLogWriter(PrintWriter writer) throws SQLException {
        database.setLogWriter(writer);
    }

    @Override
    public int getLoginTimeout() throws SQLException {
        return database.getLoginTimeout();
    }

    @Override
    public void setLoginTimeout(int seconds) throws SQLException {
        database.setLoginTimeout(seconds);
    }

    @Override
    public Logger getParentLogger() throws SQLFeatureNotSupportedException {
        return database.getParentLogger();
    }

    @Override
    public boolean isWrapperFor(Class<?> type) throws SQLException {
        return type.isInstance(this) || database.isWrapperFor(type);
    }

    @Override
    public <T> T unwrap(Class<T> type) throws SQLException {
        return type.isInstance(this) ? type.cast(this) : database.unwrap(type);
    }
}
