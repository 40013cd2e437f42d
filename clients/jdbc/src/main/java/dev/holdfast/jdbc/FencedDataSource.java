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
 * A DataSource that checks fencing tokens. Within {@link #run}, a transaction commits only if no newer holder of the
 * lock has used this database. So a stalled holder cannot overwrite its successor's data, however late it resumes.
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
 * <p>Tracing libraries replace each DataSource bean with a proxy. So inject a {@code DataSource}, and call {@code
 * unwrap(FencedDataSource.class)} on it.
 *
 * <p>Thread-safe.
 */
public final class FencedDataSource implements DataSource {

    private final DataSource database;
    private final Table table;
    private final HeldConnections held = new HeldConnections();

    @SuppressWarnings("ThreadLocalUsage") // Each DataSource tracks its fences separately.
    private final ThreadLocal<@Nullable ThreadFences> current = new ThreadLocal<>();

    /** Wraps a DataSource, and stores tokens in the table {@code fence}. Only transactions that use this wrapper are guarded. */
    public FencedDataSource(DataSource database) {
        this.database = database;
        this.table = Table.DEFAULT;
    }

    /**
     * Wraps a DataSource, and stores tokens in the given table. All holders of a lock must use the same one.
     *
     * @param table the table's SQL identifier, such as {@code public.fence}. A schema-qualified table is found even if
     *     connections switch schemas, as with one schema per tenant.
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
     * Runs work under the fencing token of a lease. The transactions that the work begins on this thread commit only if
     * no newer holder has used this database. If the work uses other threads, call this method there too, with the same
     * lease.
     *
     * <p>Statements outside a transaction can only read, because they have no commit that could be checked. The work
     * cannot use a transaction that began earlier, so begin JTA transactions inside it too.
     *
     * <p>Calls can be nested. While the inner work runs, a transaction commits only if the tokens of all calls are
     * current. A nested call with a lease that already guards this thread just runs its work.
     *
     * <p>The token is stored before the work starts. If this thread holds an idle connection of this DataSource, that
     * connection is used. Otherwise this method briefly takes another one. If the DataSource routes to several
     * databases, choose one before this call.
     *
     * <p>An open transaction of the previous holder can block the storing of the token. In PostgreSQL, this method
     * waits half a second and then terminates the session of that transaction. In other databases, it waits a few
     * seconds and then fails.
     *
     * @param lease the lock that guards all of this work
     * @throws StaleTokenException if a newer holder has already used this database
     * @throws SQLFeatureNotSupportedException if this kind of database does not support fencing
     * @throws SQLException if the token cannot be stored, for example inside a JTA transaction
     * @throws IllegalStateException if this call would add a lease to guarded work that has a transaction open
     */
    public <E extends Exception> void run(Lease lease, Work<E> work) throws E, SQLException {
        guard(List.of(wanted(lease)), work);
    }

    /**
     * Runs work under the fencing token of a shard, like {@link #run(Lease, Work)}. Each shard has its own token, so
     * the work must change only rows that belong to this shard.
     */
    public <E extends Exception> void run(Shard shard, Work<E> work) throws E, SQLException {
        guard(List.of(new Wanted(new Fence(shard.fence(), shard.fencingToken(), table), shard::isHeld)), work);
    }

    /**
     * Runs work under several leases, like {@link #run(Lease, Work)}. Its transactions commit only if none of the locks
     * has had a newer holder in this database.
     *
     * @param leases the leases from {@link dev.holdfast.client.Holdfast#withKeys}. The map's keys are ignored.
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

    /** Stores the tokens that do not guard this thread yet, runs the work, and then restores the outer fences. */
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

    /**
     * Rejects a nested {@code run} that adds a fence while this thread has an open transaction. That transaction may
     * have read data before the new token was stored, and would commit only after the inner work has returned.
     */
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

    /**
     * Stores the tokens through an idle connection of this thread, or else through one from the pool, and returns the
     * outer fences plus the new ones.
     */
    private ThreadFences store(List<Wanted> wanted, ThreadFences outer) throws SQLException {
        SQLException unfit = null;
        for (HeldConnection connection : held.ofOneDatabase()) {
            try {
                Optional<List<Fence>> stored = connection.lend(table, idle -> Wanted.store(wanted, idle));
                if (stored.isPresent()) {
                    return outer.withUnconfirmed(stored.get(), wanted, connection.database());
                }
            } catch (StaleTokenException | SQLTransientException e) {
                throw e; // Another connection would fail in the same way.
            } catch (SQLException e) {
                // Try another connection. This one may be broken, point to a replica or another database, or be
                // streaming rows.
                unfit = e;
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
