package dev.holdfast.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BooleanSupplier;

/** A token to store, and whether its lock is still held. */
record Wanted(Fence fence, BooleanSupplier isHeld) {

    boolean isAmong(List<Fence> fences) {
        return fences.stream().anyMatch(other -> Fence.ORDER.compare(fence, other) == 0);
    }

    /** Each token has a transaction of its own, which holds no row while it waits for another. */
    static List<Fence> store(List<Wanted> wanted, Connection connection) throws SQLException {
        Takeover takeover = new Takeover(connection);
        List<Fence> stored = new ArrayList<>();
        for (Wanted each : wanted) {
            stored.add(takeover.run(each.fence(), each.isHeld()));
        }
        return stored;
    }
}
