package dev.holdfast.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.regex.Pattern;

/**
 * A connection that the application keeps open, as Hibernate does for a whole web request. While it is idle, it can be
 * borrowed to store tokens. If each such thread needed a second connection for that, the threads could exhaust the pool
 * and deadlock.
 *
 * <p>Storing a token commits, so a connection is not lent if there is any doubt about the state of its session.
 */
final class HeldConnection {

    /** Matches the start of a statement that leaves the session state unchanged, unlike BEGIN, USE or LOCK TABLES. */
    private static final Pattern STATEMENT_THAT_LEAVES_SESSION_UNCHANGED = Pattern.compile(
            "(?is)(?:[\\s(]++|--[^\r\n]*+|(?>/\\*(?!M?!).*?\\*/))*+(SELECT|INSERT|UPDATE|DELETE|MERGE|WITH|VALUES|TABLE|SET LOCAL)\\b");

    /** An action that stores tokens through a borrowed connection, and returns their fences. */
    interface TokenStoreAction {
        List<Fence> use(Connection connection) throws SQLException;
    }

    private final Connection connection;
    private final TransactionGuard transactionGuard;
    private final Thread ownerThread = Thread.currentThread();

    /**
     * Held while the connection is borrowed to store tokens, so that another thread that starts to use it has to wait.
     */
    private final Lock lockHeldWhileStoringTokens = new ReentrantLock();

    /**
     * Whether a thread other than the owner has used the connection. It could do so again at any time, so the
     * connection is never again borrowed to store tokens.
     */
    private volatile boolean wasUsedByNonOwnerThread;

    /**
     * Whether the session state may differ from a new connection's, for example by a transaction that JDBC does not
     * know of.
     */
    private boolean mayHaveAlteredSessionState;

    private boolean isCurrentSchemaSwitched;

    HeldConnection(Connection connection, TransactionGuard transactionGuard) {
        this.connection = connection;
        this.transactionGuard = transactionGuard;
    }

    /**
     * Records whether a thread other than the owner uses the connection, which then can no longer be borrowed to store
     * tokens. Called before each JDBC call of the application.
     */
    void recordIfUsedByNonOwnerThread() {
        if (!wasUsedByNonOwnerThread && !Thread.currentThread().equals(ownerThread)) {
            lockHeldWhileStoringTokens.lock();
            try {
                wasUsedByNonOwnerThread = true;
            } finally {
                lockHeldWhileStoringTokens.unlock();
            }
        }
    }

    void recordIfSqlAltersSession(String sql) {
        if (!mayHaveAlteredSessionState) {
            int end = sql.indexOf(';');
            mayHaveAlteredSessionState =
                    !STATEMENT_THAT_LEAVES_SESSION_UNCHANGED.matcher(sql).lookingAt()
                            || (end >= 0 && !sql.substring(end + 1).isBlank());
        }
    }

    void markSessionAltered() {
        mayHaveAlteredSessionState = true;
    }

    void markCurrentSchemaSwitched() {
        isCurrentSchemaSwitched = true;
    }

    /** Whether the connection is open, and has been used only by the thread that obtained it. */
    boolean isOpenAndUsedOnlyByOwnerThread() {
        try {
            return !wasUsedByNonOwnerThread && !connection.isClosed();
        } catch (SQLException broken) {
            return false;
        }
    }

    String databaseId() {
        return databaseIdOf(connection);
    }

    /**
     * Returns the URL and catalog that identify the connection's database, or an empty string if the connection is
     * broken. Runs no statement, because that could begin a transaction.
     */
    static String databaseIdOf(Connection connection) {
        try {
            return connection.getMetaData().getURL() + ' ' + connection.getCatalog();
        } catch (SQLException broken) {
            return "";
        }
    }

    boolean isInTransaction() throws SQLException {
        return transactionGuard.isTransactionOpen();
    }

    /**
     * Runs an action that stores tokens through this connection. The connection must be idle, writable and used only by
     * its owner thread, and its session state must be unaltered. If its current schema was switched, the table's name
     * must be schema-qualified. Returns the action's result, or empty if the connection is unsuitable.
     */
    Optional<List<Fence>> tryLendForStoringTokens(FenceTable table, TokenStoreAction tokenStoreAction)
            throws SQLException {
        lockHeldWhileStoringTokens.lock();
        try {
            boolean canLend = !wasUsedByNonOwnerThread
                    && !mayHaveAlteredSessionState
                    && (!isCurrentSchemaSwitched || table.nameParts().size() > 1)
                    && !transactionGuard.hasUncommittedWork()
                    && !connection.isReadOnly();
            return canLend ? Optional.of(tokenStoreAction.use(connection)) : Optional.empty();
        } finally {
            lockHeldWhileStoringTokens.unlock();
        }
    }
}
