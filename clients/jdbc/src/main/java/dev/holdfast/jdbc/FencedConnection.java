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
 * {@link Transactions} of each call that can write or commit. Methods such as {@code getConnection} and
 * {@code getStatement} return proxies too, so that callers do not bypass the checks.
 *
 * <p>For GraalVM native images, each proxied interface must be listed in {@code META-INF/native-image}.
 */
final class FencedConnection {

    private final Transactions transactions;
    private final HeldConnections all;
    private final HeldConnection held;
    private final Connection fenced;

    private FencedConnection(Connection connection, Supplier<List<Fence>> current, HeldConnections all) {
        this.all = all;
        transactions = new Transactions(connection, current);
        held = new HeldConnection(connection, transactions);
        fenced = proxy(Connection.class, new OfConnection(connection));
    }

    /** Wraps a connection, and registers it as held by the current thread. */
    static Connection of(
            Connection connection, Supplier<List<Fence>> current, HeldConnections all, boolean hasOtherUser) {
        FencedConnection wrapper = new FencedConnection(connection, current, all);
        if (hasOtherUser) {
            wrapper.held.markAltered();
        }
        all.add(wrapper.held);
        return wrapper.fenced;
    }

    /** The behavior common to all proxies: identity, unwrapping, and wrapping of returned result sets. */
    private class Handler implements InvocationHandler {

        private final Object target;

        Handler(Object target) {
            this.target = target;
        }

        @Override
        @SuppressWarnings("ReferenceEquality") // A proxy equals only itself.
        public final @Nullable Object invoke(Object proxy, Method method, Object @Nullable [] given) throws Throwable {
            Object[] arguments = given == null ? new Object[0] : given;
            held.beforeCall();
            return switch (method.getName()) {
                case "equals" -> proxy == arguments[0];
                case "hashCode" -> System.identityHashCode(proxy);
                case "getConnection" -> fenced;
                case "unwrap" -> {
                    if (((Class<?>) arguments[0]).isInstance(proxy)) {
                        yield proxy;
                    }
                    held.markAltered();
                    transactions.beforeUnwrap();
                    yield call(method, arguments);
                }
                default -> {
                    Object result = handle(method, arguments);
                    // This includes getObject, which returns a ResultSet for a cursor.
                    yield result instanceof ResultSet rows ? wrap(rows, proxy) : result;
                }
            };
        }

        @Nullable
        Object handle(Method method, Object[] arguments) throws Throwable {
            return call(method, arguments);
        }

        ResultSet wrap(ResultSet rows, Object source) {
            return proxy(ResultSet.class, new OfResults(rows, null));
        }

        final @Nullable Object call(Method method, Object[] arguments) throws Throwable {
            try {
                return method.invoke(target, arguments);
            } catch (InvocationTargetException e) {
                throw e.getCause() == null ? e : e.getCause();
            }
        }
    }

    private final class OfConnection extends Handler {

        private final Connection connection;

        OfConnection(Connection connection) {
            super(connection);
            this.connection = connection;
        }

        @Override
        @Nullable
        Object handle(Method method, Object[] arguments) throws Throwable {
            switch (method.getName()) {
                case "createStatement", "prepareStatement", "prepareCall" -> {
                    Statement statement = (Statement) Objects.requireNonNull(call(method, arguments));
                    return proxy(
                            method.getReturnType(),
                            new OfStatement(statement, textOf(arguments).orElse("")));
                }
                case "getMetaData" -> {
                    return proxy(DatabaseMetaData.class, new Handler(connection.getMetaData()));
                }
                case "setAutoCommit" -> transactions.setAutoCommit((boolean) arguments[0]);
                case "commit" -> {
                    transactions.beforeCommit();
                    connection.commit();
                }
                case "rollback" -> {
                    call(method, arguments);
                    if (arguments.length == 0) { // A rollback to a savepoint keeps the transaction open.
                        transactions.afterRollback();
                    }
                }
                case "setSavepoint" -> {
                    transactions.beforeSavepoint();
                    return call(method, arguments);
                }
                case "setTransactionIsolation" -> {
                    transactions.beforeIsolationChange();
                    return call(method, arguments);
                }
                case "setSchema", "setCatalog" -> {
                    held.beforeSchemaChange();
                    transactions.beforeSetting();
                    return call(method, arguments);
                }
                case "close" -> {
                    try (connection) {
                        transactions.beforeClose();
                    } finally {
                        all.prune();
                    }
                }
                default -> {
                    return call(method, arguments);
                }
            }
            return null;
        }
    }

    private final class OfStatement extends Handler {

        private final Statement statement;
        private final String prepared;

        /**
         * The SQL of the pending batch. It is checked again at execution, because it may have been added before the
         * guarded work began.
         */
        private final List<String> batch = new ArrayList<>();

        /** The most recent result set. Its proxy is reused, because frameworks compare result sets by identity. */
        private @Nullable ResultSet last;

        private @Nullable ResultSet lastProxy;

        OfStatement(Statement statement, String prepared) {
            super(statement);
            this.statement = statement;
            this.prepared = prepared;
        }

        @Override
        @Nullable
        Object handle(Method method, Object[] arguments) throws Throwable {
            switch (method.getName()) {
                case "addBatch" -> {
                    if (arguments.length > 0) {
                        transactions.beforeAddBatch((String) arguments[0]);
                        batch.add((String) arguments[0]);
                    }
                }
                case "clearBatch" -> batch.clear();
                case "executeBatch", "executeLargeBatch" -> {
                    List<String> texts = batch.isEmpty() ? List.of(prepared) : batch;
                    texts.forEach(held::beforeSql);
                    return transactions.execute(statement, texts, true, () -> {
                        batch.clear();
                        return call(method, arguments);
                    });
                }
                case "execute", "executeQuery", "executeUpdate", "executeLargeUpdate" -> {
                    String text = textOf(arguments).orElse(prepared);
                    held.beforeSql(text);
                    return transactions.execute(statement, List.of(text), false, () -> call(method, arguments));
                }
                default -> {}
            }
            return call(method, arguments);
        }

        @Override
        @SuppressWarnings("ReferenceEquality")
        ResultSet wrap(ResultSet rows, Object source) {
            if (lastProxy == null || rows != last) {
                last = rows;
                lastProxy = proxy(ResultSet.class, new OfResults(rows, (Statement) source));
            }
            return lastProxy;
        }
    }

    private final class OfResults extends Handler {

        private final ResultSet rows;

        /**
         * The proxy that {@code getStatement} returns. Created lazily if the driver made the statement, as it does for
         * metadata.
         */
        private @Nullable Statement source;

        OfResults(ResultSet rows, @Nullable Statement source) {
            super(rows);
            this.rows = rows;
            this.source = source;
        }

        @Override
        @Nullable
        Object handle(Method method, Object[] arguments) throws Throwable {
            switch (method.getName()) {
                case "getStatement" -> {
                    Statement statement = rows.getStatement();
                    if (source == null && statement != null) {
                        source = proxy(Statement.class, new OfStatement(statement, ""));
                    }
                    return source;
                }
                case "insertRow", "updateRow", "deleteRow" -> transactions.beforeRowChange();
                default -> {}
            }
            return call(method, arguments);
        }
    }

    private static Optional<String> textOf(Object[] arguments) {
        return arguments.length > 0 && arguments[0] instanceof String sql ? Optional.of(sql) : Optional.empty();
    }

    private static <T> T proxy(Class<T> type, InvocationHandler handler) {
        return type.cast(
                Proxy.newProxyInstance(FencedConnection.class.getClassLoader(), new Class<?>[] {type}, handler));
    }
}
