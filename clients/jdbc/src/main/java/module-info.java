/*
 * A DataSource that checks fencing tokens.
 *
 * Released programs know this jar as an automatic module. So it keeps that name, and is open to reflection.
 */
open module holdfast.jdbc {
    requires transitive holdfast.client;
    requires transitive java.sql;
    requires static org.jspecify;

    exports dev.holdfast.jdbc;
}
