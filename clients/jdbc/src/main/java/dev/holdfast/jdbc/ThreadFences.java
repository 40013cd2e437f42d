package dev.holdfast.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLTransientException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * The fences that guard the transactions that one thread begins. Immutable.
 *
 * @param fences the active fences, sorted by {@link Fence#ROW_LOCKING_ORDER}
 * @param tokensToConfirmOnNewConnection the tokens that were stored through a connection that the thread already held. A routing
 *     DataSource may have switched to another database since that connection was opened, which only a new connection
 *     can reveal.
 * @param tokenDatabaseId the identity of the database in which the unconfirmed tokens were stored
 */
record ThreadFences(List<Fence> fences, List<PendingFence> tokensToConfirmOnNewConnection, String tokenDatabaseId) {

    static final ThreadFences NONE = new ThreadFences(List.of(), List.of(), "");

    ThreadFences withFences(List<Fence> stored) {
        return withTokensToConfirm(stored, List.of(), tokenDatabaseId);
    }

    ThreadFences withTokensToConfirm(List<Fence> stored, List<PendingFence> tokens, String storedInDatabaseId) {
        return new ThreadFences(
                Stream.concat(fences.stream(), stored.stream())
                        .distinct()
                        .sorted(Fence.ROW_LOCKING_ORDER)
                        .toList(),
                Stream.concat(tokensToConfirmOnNewConnection.stream(), tokens.stream())
                        .toList(),
                storedInDatabaseId);
    }

    /**
     * Stores the fencing tokens in {@code tokensToConfirmOnNewConnection} again, through a newly opened connection.
     * They were first stored through an older connection, and a routing DataSource may have switched to another
     * database since. Returns the thread's fences, with no tokens left to confirm.
     *
     * <ul>
     *   <li>If the new connection may be in an open transaction, or cannot store tokens (as on a replica), the fences
     *       stay unchanged.
     *   <li>If the new connection resolves the fence table's name to a different table, the result has a fence for that
     *       table. The fence for the original table is kept too, if the connection finds its token or a newer one
     *       there.
     * </ul>
     */
    ThreadFences storeUnconfirmedTokensAgainOn(Connection connection) throws SQLException {
        if (!connection.getAutoCommit()
                && HeldConnection.databaseIdOf(connection).equals(tokenDatabaseId)) {
            // The connection may have joined an open transaction, which storing a token would end.
            return NONE.withFences(fences);
        }
        List<Fence> stored;
        try {
            stored = PendingFence.storeAll(tokensToConfirmOnNewConnection, connection);
        } catch (StaleTokenException | SQLTransientException e) {
            throw e;
        } catch (SQLException e) {
            // Ignore the failure, because the connection may point to a read-only replica. If that server lacks a
            // token, the check at the connection's first use throws.
            return NONE.withFences(fences);
        }
        List<Fence> kept = new ArrayList<>(stored);
        for (Fence fence : fences) {
            boolean isConfirmed =
                    tokensToConfirmOnNewConnection.stream().noneMatch(each -> each.isContainedIn(List.of(fence)));
            if (isConfirmed || (!stored.contains(fence) && TokenWriter.isSameOrNewerTokenStored(fence, connection))) {
                kept.add(fence);
            }
        }
        return NONE.withFences(kept);
    }
}
