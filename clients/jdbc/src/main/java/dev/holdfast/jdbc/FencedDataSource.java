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

    private final DataSource delegate;
    private final FenceTable table;
    private final HeldConnections heldConnections = new HeldConnections();

    @SuppressWarnings("ThreadLocalUsage") // Each DataSource tracks its fences separately.
    private final ThreadLocal<@Nullable ThreadFences> threadFences = new ThreadLocal<>();

    /** Wraps a DataSource, and stores tokens in the table {@code fence}. Only transactions that use this wrapper are guarded. */
    public FencedDataSource(DataSource database) {
        this.delegate = database;
        this.table = FenceTable.DEFAULT;
    }

    /**
     * Wraps a DataSource, and stores tokens in the given table. All holders of a lock must use the same one.
     *
     * @param table the table's SQL identifier, such as {@code public.fence}. A schema-qualified table is found even if
     *     connections switch schemas, as with one schema per tenant.
     * @throws IllegalArgumentException if the text is not the name of a table
     */
    public FencedDataSource(DataSource database, String table) {
        this.delegate = database;
        this.table = FenceTable.parse(table);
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
     * @throws StaleTokenException if a newer holder has already used this database, or if the lease has ended by the time
     *     its token is stored
     * @throws SQLFeatureNotSupportedException if this kind of database does not support fencing
     * @throws SQLException if the token cannot be stored, for example inside a JTA transaction
     * @throws IllegalStateException if this call would add a lease to guarded work that has a transaction open
     */
    public <E extends Exception> void run(Lease lease, Work<E> work) throws E, SQLException {
        storeTokensAndRunFenced(List.of(pendingFenceFor(lease)), work);
    }

    /**
     * Runs work under the fencing token of a shard, like {@link #run(Lease, Work)}. Each shard has its own token, so
     * the work must change only rows that belong to this shard.
     */
    public <E extends Exception> void run(Shard shard, Work<E> work) throws E, SQLException {
        storeTokensAndRunFenced(
                List.of(new PendingFence(
                        new Fence(shard.fence(), shard.fencingToken(), table),
                        () -> shard.isHeld() || shard.isHandingOver())),
                work);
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
        storeTokensAndRunFenced(
                leases.values().stream().map(this::pendingFenceFor).toList(), work);
    }

    private PendingFence pendingFenceFor(Lease lease) {
        return new PendingFence(
                new Fence(lease.fence(), lease.fencingToken(), table), () -> lease.isHeld() || lease.isHandingOver());
    }

    /**
     * Runs work with the requested fences added to those of the enclosing {@code run} calls. It stores the new tokens
     * first, and restores the thread's previous fences afterwards.
     */
    private <E extends Exception> void storeTokensAndRunFenced(List<PendingFence> requested, Work<E> work)
            throws E, SQLException {
        ThreadFences outer = currentThreadFences();
        List<PendingFence> added = requested.stream()
                .filter(each -> !each.isContainedIn(outer.fences()))
                .toList();
        if (added.isEmpty()) {
            work.run();
            return;
        }
        if (!outer.fences().isEmpty()) {
            requireNoOpenTransaction(added.get(0).fence());
        }
        ThreadFences fences = storeTokens(added, outer);
        // A lease may have ended during the wait for a connection or for the token's row. Its token can still be the
        // newest in the database, so the work would run beside that of the next holder. A commit needs no such check:
        // it precedes the next holder's first read, and a rollback would only lose the record of finished work.
        for (PendingFence each : added) {
            if (!each.isLockHeld().getAsBoolean()) {
                throw StaleTokenException.ofEndedLease(each.fence());
            }
        }
        threadFences.set(fences);
        try {
            work.run();
        } finally {
            if (outer.fences().isEmpty()) {
                threadFences.remove();
            } else {
                threadFences.set(outer);
            }
        }
    }

    private ThreadFences currentThreadFences() {
        return Objects.requireNonNullElse(threadFences.get(), ThreadFences.NONE);
    }

    private List<Fence> currentFences() {
        return currentThreadFences().fences();
    }

    /**
     * Rejects a nested {@code run} that adds a fence while this thread has an open transaction. That transaction may
     * have read data before the new token was stored, and would commit only after the inner work has returned.
     */
    private void requireNoOpenTransaction(Fence added) throws SQLException {
        for (HeldConnection connection : heldConnections.forCurrentThread()) {
            if (connection.isInTransaction()) {
                throw new IllegalStateException("this thread has a transaction open, which the token of "
                        + added.quotedName()
                        + " cannot guard; take all locks first, and begin the transaction inside the"
                        + " innermost run, as in run(first, () -> run(second, () -> transaction)) or"
                        + " run(leases, () -> transaction)");
            }
        }
    }

    /**
     * Stores the tokens through an idle connection of this thread, or else through one from the pool, and returns the
     * outer fences plus the new ones.
     */
    private ThreadFences storeTokens(List<PendingFence> pending, ThreadFences outer) throws SQLException {
        SQLException heldConnectionError = null;
        for (HeldConnection connection : heldConnections.forCurrentThreadIfAllUseSameDatabase()) {
            try {
                Optional<List<Fence>> stored =
                        connection.tryLendForStoringTokens(table, idle -> PendingFence.storeAll(pending, idle));
                if (stored.isPresent()) {
                    return outer.withTokensToConfirm(stored.get(), pending, connection.databaseId());
                }
            } catch (StaleTokenException | SQLTransientException e) {
                throw e; // Another connection would fail in the same way.
            } catch (SQLException e) {
                // Try another connection. This one may be broken, point to a replica or another database, or be
                // streaming rows.
                heldConnectionError = e;
            }
        }
        try (Connection connection = delegate.getConnection()) {
            return outer.withFences(PendingFence.storeAll(pending, connection));
        } catch (SQLException e) {
            if (heldConnectionError != null && !heldConnectionError.equals(e)) {
                e.addSuppressed(heldConnectionError);
            }
            throw e;
        }
    }

    @Override
    public Connection getConnection() throws SQLException {
        Connection connection = delegate.getConnection();
        if (!currentThreadFences().tokensToConfirmOnNewConnection().isEmpty()) {
            try {
                threadFences.set(currentThreadFences().storeUnconfirmedTokensAgainOn(connection));
            } catch (SQLException e) {
                try (connection) {
                    throw e;
                }
            }
        }
        return FencedConnection.of(connection, this::currentFences, heldConnections, /* usesOtherCredentials= */ false);
    }

    @Override
    public Connection getConnection(String username, String password) throws SQLException {
        return FencedConnection.of(
                delegate.getConnection(username, password),
                this::currentFences,
                heldConnections,
                /* usesOtherCredentials= */ true);
    }

    @Override
    public PrintWriter getLogWriter() throws SQLException {
        return delegate.getLogWriter();
    }

    @Override
    public void setLogWriter(PrintWriter writer) throws SQLException {
        delegate.setLogWriter(writer);
    }

    @Override
    public int getLoginTimeout() throws SQLException {
        return delegate.getLoginTimeout();
    }

    @Override
    public void setLoginTimeout(int seconds) throws SQLException {
        delegate.setLoginTimeout(seconds);
    }

    @Override
    public Logger getParentLogger() throws SQLFeatureNotSupportedException {
        return delegate.getParentLogger();
    }

    @Override
    public boolean isWrapperFor(Class<?> type) throws SQLException {
        return type.isInstance(this) || delegate.isWrapperFor(type);
    }

    @Override
    public <T> T unwrap(Class<T> type) throws SQLException {
        return type.isInstance(this) ? type.cast(this) : delegate.unwrap(type);
    }
}
