package dev.holdfast.jdbc;

import dev.holdfast.client.Lease;
import dev.holdfast.client.Shard;
import java.io.PrintWriter;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.util.function.BooleanSupplier;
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

    /** The fence for the transactions that each thread begins. */
    @SuppressWarnings("ThreadLocalUsage") // Each DataSource has its own.
    private final ThreadLocal<@Nullable Fence> current = new ThreadLocal<>();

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
     * <p>If a transaction of the last holder keeps this token from being stored for half a second, this ends the session
     * of that transaction in PostgreSQL. In other databases, this waits some seconds and then fails.
     *
     * @param lease the lock that guards all of this work
     * @throws StaleTokenException if a newer holder has already used this database
     * @throws SQLFeatureNotSupportedException if this kind of database cannot keep a stalled holder out
     * @throws SQLException if the token cannot be stored, for example inside a JTA transaction
     * @throws IllegalStateException if this thread already runs guarded work
     */
    public <E extends Exception> void run(Lease lease, Work<E> work) throws E, SQLException {
        run(new Fence(lease.fence(), lease.fencingToken(), table), lease::isHeld, work);
    }

    /**
     * Runs the work of a shard, like {@link #run(Lease, Work)}. Each shard has a token of its own. So let the work change
     * only rows of this shard.
     */
    public <E extends Exception> void run(Shard shard, Work<E> work) throws E, SQLException {
        run(new Fence(shard.fence(), shard.fencingToken(), table), shard::isHeld, work);
    }

    private <E extends Exception> void run(Fence wanted, BooleanSupplier isHeld, Work<E> work) throws E, SQLException {
        if (current.get() != null) {
            throw new IllegalStateException("this thread already runs guarded work; finish that first");
        }
        Fence fence;
        try (Connection connection = database.getConnection()) {
            fence = new Takeover(connection).run(wanted, isHeld);
        }
        current.set(fence);
        try {
            work.run();
        } finally {
            current.remove();
        }
    }

    @Override
    public Connection getConnection() throws SQLException {
        return FencedConnection.of(database.getConnection(), current::get);
    }

    @Override
    public Connection getConnection(String username, String password) throws SQLException {
        return FencedConnection.of(database.getConnection(username, password), current::get);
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
