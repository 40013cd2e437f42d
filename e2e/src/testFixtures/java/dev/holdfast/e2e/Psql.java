package dev.holdfast.e2e;

import java.util.List;

/** The PostgreSQL of an example. */
record Psql(Kube kube, String pod) {

    /** Returns each row with | between its columns. */
    List<String> rows(String statement) {
        // Connects through the socket, because the image needs no password there.
        String psql = "env -u PGHOST psql -XAtq -U \"$POSTGRES_USER\" -d \"$POSTGRES_DB\" -c \"$1\"";
        return kube.exec(pod, "postgres", "sh", "-c", psql, "sql", statement)
                .lines()
                .toList();
    }
}
