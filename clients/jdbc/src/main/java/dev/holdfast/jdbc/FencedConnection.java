package dev.holdfast.jdbc;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.ResultSet;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The dynamic proxies for one connection and for its statements, result sets and metadata. They notify
 * {@link TransactionGuard} of each call that can write or commit. Methods such as {@code getConnection} and
 * {@code getStatement} return proxies too, so that callers do not bypass the checks.
 *
 * <p>For GraalVM native images, each proxied interface must be listed in {@code META-INF/native-image}.
 */
final class FencedConnection {

    private final TransactionGuard transactionGuard;
    private final HeldConnections heldConnections;
    private final HeldConnection heldConnection;
    private final Connection connectionProxy;

    private FencedConnection(
            Connection connection, Supplier<List<Fence>> currentFences, HeldConnections heldConnections) {
        this.heldConnections = heldConnections;
        transactionGuard = new TransactionGuard(connection, currentFences);
        heldConnection = new HeldConnection(connection, transactionGuard);
        connectionProxy = newProxy(Connection.class, new ConnectionHandler(connection));
    }

    /** Wraps a connection, and registers it as held by the current thread. */
    static Connection of(
            Connection connection,
            Supplier<List<Fence>> currentFences,
            HeldConnections heldConnections,
            boolean usesOtherCredentials) {
        FencedConnection wrapper = new FencedConnection(connection, currentFences, heldConnections);
        if (usesOtherCredentials) {
            wrapper.heldConnection.markSessionAltered();
        }
        heldConnections.add(wrapper.heldConnection);
        return wrapper.connectionProxy;
    }

    /** The behavior common to all proxies: identity, unwrapping, and wrapping of returned result sets. */
    private class ProxyHandler implements InvocationHandler {

        private final Object target;

        ProxyHandler(Object target) {
            this.target = target;
        }

        @Override
        @SuppressWarnings("ReferenceEquality") // A proxy equals only itself.
        public final @Nullable Object invoke(Object proxy, Method method, Object @Nullable [] given) throws Throwable {
            Object[] arguments = given == null ? new Object[0] : given;
            heldConnection.recordIfUsedByNonOwnerThread();
            return switch (method.getName()) {
                case "equals" -> proxy == arguments[0];
                case "hashCode" -> System.identityHashCode(proxy);
                case "getConnection" -> connectionProxy;
                case "unwrap" -> {
                    if (((Class<?>) arguments[0]).isInstance(proxy)) {
                        yield proxy;
                    }
                    heldConnection.markSessionAltered();
                    transactionGuard.beforeUnwrap();
                    yield invokeTarget(method, arguments);
                }
                default -> {
                    Object result = handle(method, arguments);
                    // This includes getObject, which returns a ResultSet for a cursor.
                    yield result instanceof ResultSet resultSet ? wrapResultSet(resultSet, proxy) : result;
                }
            };
        }

        @Nullable
        Object handle(Method method, Object[] arguments) throws Throwable {
            return invokeTarget(method, arguments);
        }

        ResultSet wrapResultSet(ResultSet resultSet, Object source) {
            return newProxy(ResultSet.class, new ResultSetHandler(resultSet, null));
        }

        final @Nullable Object invokeTarget(Method method, Object[] arguments) throws Throwable {
            try {
                return method.invoke(target, arguments);
            } catch (InvocationTargetException e) {
                throw e.getCause() == null ? e : e.getCause();
            }
        }
    }

    private final class ConnectionHandler extends ProxyHandler {

        private final Connection connection;

        ConnectionHandler(Connection connection) {
            super(connection);
            this.connection = connection;
        }

        @Override
        @Nullable
        Object handle(Method method, Object[] arguments) throws Throwable {
            switch (method.getName()) {
                case "createStatement", "prepareStatement", "prepareCall" -> {
                    Statement statement = (Statement) Objects.requireNonNull(invokeTarget(method, arguments));
                    return newProxy(
                            method.getReturnType(),
                            new StatementHandler(
                                    statement, sqlArgument(arguments).orElse("")));
                }
                case "getMetaData" -> {
                    return newProxy(DatabaseMetaData.class, new ProxyHandler(connection.getMetaData()));
                }
                case "setAutoCommit" -> transactionGuard.setAutoCommit((boolean) arguments[0]);
                case "commit" -> {
                    transactionGuard.beforeCommit();
                    connection.commit();
                }
                case "rollback" -> {
                    invokeTarget(method, arguments);
                    if (arguments.length == 0) { // A rollback to a savepoint keeps the transaction open.
                        transactionGuard.afterRollback();
                    }
                }
                case "setSavepoint" -> {
                    transactionGuard.beforeSavepoint();
                    return invokeTarget(method, arguments);
                }
                case "setTransactionIsolation" -> {
                    transactionGuard.beforeIsolationChange();
                    return invokeTarget(method, arguments);
                }
                case "setSchema", "setCatalog" -> {
                    heldConnection.markCurrentSchemaSwitched();
                    transactionGuard.recordSavepointOrSchemaSwitch();
                    return invokeTarget(method, arguments);
                }
                case "close" -> {
                    try (connection) {
                        transactionGuard.beforeClose();
                    } finally {
                        heldConnections.pruneAndGetRemaining();
                    }
                }
                default -> {
                    return invokeTarget(method, arguments);
                }
            }
            return null;
        }
    }

    private final class StatementHandler extends ProxyHandler {

        private final Statement statement;
        private final String preparedSql;

        /**
         * The SQL of the pending batch, kept so that it can be checked at execution for statements that would commit
         * without a token check. The check in {@code addBatch} is not enough, because it is skipped for SQL that is
         * added before {@link FencedDataSource#run} begins.
         */
        private final List<String> batchSql = new ArrayList<>();

        /** The most recent result set. Its proxy is reused, because frameworks compare result sets by identity. */
        private @Nullable ResultSet lastResultSet;

        private @Nullable ResultSet lastResultSetProxy;

        StatementHandler(Statement statement, String preparedSql) {
            super(statement);
            this.statement = statement;
            this.preparedSql = preparedSql;
        }

        @Override
        @Nullable
        Object handle(Method method, Object[] arguments) throws Throwable {
            switch (method.getName()) {
                case "addBatch" -> {
                    if (arguments.length > 0) {
                        transactionGuard.beforeAddBatch((String) arguments[0]);
                        batchSql.add((String) arguments[0]);
                    }
                }
                case "clearBatch" -> batchSql.clear();
                case "executeBatch", "executeLargeBatch" -> {
                    List<String> texts = batchSql.isEmpty() ? List.of(preparedSql) : batchSql;
                    texts.forEach(heldConnection::recordIfSqlAltersSession);
                    return transactionGuard.execute(statement, texts, true, () -> {
                        batchSql.clear();
                        return invokeTarget(method, arguments);
                    });
                }
                case "execute", "executeQuery", "executeUpdate", "executeLargeUpdate" -> {
                    String text = sqlArgument(arguments).orElse(preparedSql);
                    heldConnection.recordIfSqlAltersSession(text);
                    return transactionGuard.execute(
                            statement, List.of(text), false, () -> invokeTarget(method, arguments));
                }
                default -> {}
            }
            return invokeTarget(method, arguments);
        }

        @Override
        @SuppressWarnings("ReferenceEquality")
        ResultSet wrapResultSet(ResultSet resultSet, Object source) {
            if (lastResultSetProxy == null || resultSet != lastResultSet) {
                lastResultSet = resultSet;
                lastResultSetProxy = newProxy(ResultSet.class, new ResultSetHandler(resultSet, (Statement) source));
            }
            return lastResultSetProxy;
        }
    }

    private final class ResultSetHandler extends ProxyHandler {

        private final ResultSet resultSet;

        /**
         * The proxy that {@code getStatement} returns. Created lazily if the driver made the statement, as it does for
         * metadata.
         */
        private @Nullable Statement statementProxy;

        ResultSetHandler(ResultSet resultSet, @Nullable Statement source) {
            super(resultSet);
            this.resultSet = resultSet;
            this.statementProxy = source;
        }

        @Override
        @Nullable
        Object handle(Method method, Object[] arguments) throws Throwable {
            switch (method.getName()) {
                case "getStatement" -> {
                    Statement statement = resultSet.getStatement();
                    if (statementProxy == null && statement != null) {
                        statementProxy = newProxy(Statement.class, new StatementHandler(statement, ""));
                    }
                    return statementProxy;
                }
                case "insertRow", "updateRow", "deleteRow" -> transactionGuard.beforeWriteThroughResultSet();
                default -> {}
            }
            return invokeTarget(method, arguments);
        }
    }

    private static Optional<String> sqlArgument(Object[] arguments) {
        return arguments.length > 0 && arguments[0] instanceof String sql ? Optional.of(sql) : Optional.empty();
    }

    private static <T> T newProxy(Class<T> type, InvocationHandler handler) {
        return type.cast(
                Proxy.newProxyInstance(FencedConnection.class.getClassLoader(), new Class<?>[] {type}, handler));
    }
}
