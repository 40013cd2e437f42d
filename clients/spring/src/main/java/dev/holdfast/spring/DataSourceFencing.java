package dev.holdfast.spring;

import dev.holdfast.client.Lease;
import dev.holdfast.client.Work;
import dev.holdfast.jdbc.FencedDataSource;
import java.sql.SQLException;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import javax.sql.DataSource;

/**
 * Runs work inside {@code FencedDataSource.run} of each DataSource that is or wraps a {@code FencedDataSource}, so that
 * all of them check the fencing token. This class is loaded only if {@code holdfast-jdbc} is on the class path.
 */
final class DataSourceFencing {

    private DataSourceFencing() {}

    static void runFenced(List<DataSource> dataSources, Lease lease, Work<Exception> work) throws Exception {
        Set<FencedDataSource> fenced = new LinkedHashSet<>();
        for (DataSource database : dataSources) {
            if (isFenced(database)) {
                fenced.add(database.unwrap(FencedDataSource.class));
            }
        }
        Work<Exception> all = work;
        for (FencedDataSource database : fenced) {
            Work<Exception> inner = all;
            all = held -> database.run(held, () -> inner.run(held));
        }
        all.run(lease);
    }

    private static boolean isFenced(DataSource database) throws SQLException {
        try {
            return database.isWrapperFor(FencedDataSource.class);
        } catch (IllegalStateException e) {
            return false; // A routing DataSource has no target for this thread.
        }
    }
}
