package dev.holdfast.e2e;

import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.function.Predicate;

/** The payments in the database of the example invoice-worker. */
record Ledger(Kube kube) {

    private static final String DATABASE_POD = "invoices-database-0";
    private static final Duration AWAIT_TIMEOUT = Duration.ofMinutes(3);

    /** One payment. */
    record Entry(long entry, long invoice, long token, String pod) {
        static Entry of(String row) {
            String[] fields = row.split("\\|");
            return new Entry(
                    Long.parseLong(fields[0]), Long.parseLong(fields[1]), Long.parseLong(fields[2]), fields[3]);
        }
    }

    List<String> sql(String statement) {
        return new Psql(kube, DATABASE_POD).rows(statement);
    }

    List<Entry> entries() {
        return after(0);
    }

    private List<Entry> after(long entry) {
        return sql("SELECT entry, invoice, token, pod FROM ledger WHERE entry > " + entry + " ORDER BY entry").stream()
                .map(Entry::of)
                .toList();
    }

    Entry newest() {
        return entries().getLast();
    }

    /** Returns the longest time between two payments since this entry, by the database's clock. */
    Duration longestPauseAfter(long entry) {
        String longest =
                sql("SELECT coalesce(ceil(max(extract(epoch FROM pause) * 1000)), 0)::bigint FROM (SELECT at - lag(at)"
                                + " OVER (ORDER BY entry) AS pause FROM ledger WHERE entry >= " + entry + ") AS pauses")
                        .getFirst();
        return Duration.ofMillis(Long.parseLong(longest));
    }

    /** Runs the example's verify.sql, and returns the errors that it finds. */
    List<String> violations() {
        return sql(verification());
    }

    private static String verification() {
        try {
            String yaml = Files.readString(Project.ROOT.resolve("examples/invoice-worker/sql.yaml"));
            return Manifests.read(yaml)
                    .getFirst()
                    .at("/data")
                    .path("verify.sql")
                    .asText();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Waits for three matching entries after this one, and returns the first. Retries while the database is down. */
    Entry awaitAfter(long entry, Predicate<Entry> matches) {
        return await("invoices paid after entry " + entry)
                .atMost(AWAIT_TIMEOUT)
                .ignoreException(IllegalStateException.class)
                .until(() -> after(entry).stream().filter(matches).toList(), found -> found.size() >= 3)
                .getFirst();
    }
}
