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
    private static final Pattern PLAIN = Pattern.compile(
            "(?is)(?:[\\s(]++|--[^\r\n]*+|(?>/\\*(?!M?!).*?\\*/))*+(SELECT|INSERT|UPDATE|DELETE|MERGE|WITH|VALUES|TABLE|SET LOCAL)\\b");

    /** An action that stores tokens through a borrowed connection, and returns their fences. */
    interface Borrower {
        List<Fence> use(Connection connection) throws SQLException;
    }

    private final Connection connection;
    private final Transactions transactions;
    private final Thread owner = Thread.currentThread();

    /** Held while the connection is lent, so that another thread that starts to use it has to wait. */
    private final Lock loan = new ReentrantLock();

    /**
     * Whether a thread other than the owner has used the connection. It could do so again at any time, so the
     * connection is never lent afterwards.
     */
    private volatile boolean isShared;

    /**
     * Whether the session state may differ from a new connection's, for example by a transaction that JDBC does not
     * know of.
     */
    private boolean isAltered;

    private boolean hasOtherSchema;

    HeldConnection(Connection connection, Transactions transactions) {
        this.connection = connection;
        this.transactions = transactions;
    }

    /**
     * Marks the connection as shared if the caller is not its owner thread. Called before each JDBC call of the
     * application.
     */
    void beforeCall() {
        if (!isShared && !Thread.currentThread().equals(owner)) {
            loan.lock();
            try {
                isShared = true;
            } finally {
                loan.unlock();
            }
        }
    }

    void beforeSql(String sql) {
        if (!isAltered) {
            int end = sql.indexOf(';');
            isAltered = !PLAIN.matcher(sql).lookingAt()
                    || (end >= 0 && !sql.substring(end + 1).isBlank());
        }
    }

    void markAltered() {
        isAltered = true;
    }

    void beforeSchemaChange() {
        hasOtherSchema = true;
    }

    /** Whether the connection is open, and has been used only by the thread that obtained it. */
    boolean isHeld() {
        try {
            return !isShared && !connection.isClosed();
        } catch (SQLException broken) {
            return false;
        }
    }

    String database() {
        return databaseOf(connection);
    }

    /**
     * Returns the URL and catalog that identify the connection's database, or an empty string if the connection is
     * broken. Runs no statement, because that could begin a transaction.
     */
    static String databaseOf(Connection connection) {
        try {
            return connection.getMetaData().getURL() + ' ' + connection.getCatalog();
        } catch (SQLException broken) {
            return "";
        }
    }

    boolean isInTransaction() throws SQLException {
        return transactions.isOpen();
    }

    /**
     * Lends the connection to the borrower if it is idle, writable, and resolves the table as a new connection would.
     * Returns the borrower's result, or empty if the connection is unsuitable.
     */
    Optional<List<Fence>> lend(Table table, Borrower borrower) throws SQLException {
        loan.lock();
        try {
            boolean isFit = !isShared
                    && !isAltered
                    && (!hasOtherSchema || table.parts().size() > 1)
                    && !transactions.hasContent()
                    && !connection.isReadOnly();
            return isFit ? Optional.of(borrower.use(connection)) : Optional.empty();
        } finally {
            loan.unlock();
        }
    }
}
