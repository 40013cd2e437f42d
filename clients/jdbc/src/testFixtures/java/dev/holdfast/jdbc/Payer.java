package dev.holdfast.jdbc;

import dev.holdfast.client.Holdfast;
import dev.holdfast.client.LeaseLostException;
import java.io.IOException;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import javax.sql.DataSource;
import org.postgresql.ds.PGSimpleDataSource;

/**
 * Pays an invoice unless it is already paid. As a process, it waits for a line of input between its read and its write,
 * so that a test can freeze it there.
 */
final class Payer {

    private static final String LOCK = "orders";
    private static final String KEY = "invoice-7";

    private final DataSource unfencedDataSource;
    private final FencedDataSource fenced;
    private final int isolation;
    private final boolean isFenced;

    Payer(DataSource database, int isolation, boolean isFenced) {
        unfencedDataSource = database;
        fenced = new FencedDataSource(database);
        this.isolation = isolation;
        this.isFenced = isFenced;
    }

    /** Runs between the read and the write. */
    interface BeforeWriteHook {
        void run() throws IOException;
    }

    /** Arguments: the database's URL, the isolation level, whether to use the fence. */
    public static void main(String[] arguments) throws Exception {
        PGSimpleDataSource database = new PGSimpleDataSource();
        database.setUrl(arguments[0]);
        Payer payer = new Payer(database, Integer.parseInt(arguments[1]), Boolean.parseBoolean(arguments[2]));
        try (Holdfast holdfast = Holdfast.connect()) {
            payer.pay(holdfast, "old", () -> {
                System.out.println("has read");
                System.in.read(); // Like much other work, this ignores interrupts.
            });
            System.out.println("not stopped");
        } catch (LeaseLostException e) {
            // At REPEATABLE READ and above, PostgreSQL itself refuses the check, because the fence has changed.
            System.out.println(e.getCause() instanceof SQLException ? "refused" : "committed");
        }
    }

    boolean pay(Holdfast holdfast, String payer, BeforeWriteHook beforeWrite) throws Exception {
        return holdfast.withKey(LOCK, KEY, Duration.ofSeconds(30), lease -> {
            if (isFenced) {
                fenced.run(lease, () -> pay(fenced, payer, beforeWrite));
            } else {
                pay(unfencedDataSource, payer, beforeWrite);
            }
        });
    }

    private void pay(DataSource database, String payer, BeforeWriteHook beforeWrite) throws SQLException, IOException {
        try (Connection connection = database.getConnection();
                Statement read = connection.createStatement();
                PreparedStatement write = connection.prepareStatement("INSERT INTO payment (payer) VALUES (?)")) {
            connection.setTransactionIsolation(isolation);
            connection.setAutoCommit(false);
            try (ResultSet payments = read.executeQuery("SELECT count(*) FROM payment")) {
                payments.next();
                if (payments.getInt(1) > 0) {
                    return;
                }
            }
            beforeWrite.run();
            write.setString(1, payer);
            write.executeUpdate();
            connection.commit();
        }
    }
}
