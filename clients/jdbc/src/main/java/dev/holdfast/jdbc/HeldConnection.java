package dev.holdfast.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.locks.Lock;
import java.util.concurrent.locks.ReentrantLock;
import java.util.regex.Pattern;

/**
 * A connection that the application holds, as Hibernate does for a whole web request. While it is idle, it can store
 * tokens. If each such thread needed a second connection for that, they would all wait for each other's.
 *
 * <p>Storing a token commits. So in any doubt about the state of its session, a connection is not lent.
 */
final class HeldConnection {

    /** The beginning of a statement that does not change the session, as BEGIN, USE and LOCK TABLES do. */
    private static final Pattern PLAIN = Pattern.compile(
            "(?is)(?:[\\s(]++|--[^\r\n]*+|(?>/\\*(?!M?!).*?\\*/))*+(SELECT|INSERT|UPDATE|DELETE|MERGE|WITH|VALUES|TABLE|SET LOCAL)\\b");

    /** What is done with a connection that is lent. */
    interface Borrower {
        List<Fence> use(Connection connection) throws SQLException;
    }

    private final Connection connection;
    private final Transactions transactions;
    private final Thread owner = Thread.currentThread();

    /** Makes another thread wait while the connection is lent. */
    private final Lock loan = new ReentrantLock();

    /** Whether another thread has used the connection. It could do so again at any time. */
    private volatile boolean isShared;

    /** Whether the session may differ from a new one, for example by a transaction that JDBC does not know of. */
    private boolean isAltered;

    private boolean hasOtherSchema;

    HeldConnection(Connection connection, Transactions transactions) {
        this.connection = connection;
        this.transactions = transactions;
    }

    /** Runs before each call of the application. */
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

    /** Whether the connection is open, and still belongs to the thread that got it. */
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

    /** Tells databases apart without a statement, which could begin a transaction. Empty if the connection is broken. */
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

    /** Lends the connection if it is idle, and finds the same table as a new one would. Otherwise returns nothing. */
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
