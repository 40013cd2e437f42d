/*
 * A DataSource that checks fencing tokens.
 *
 * Earlier releases of this jar were automatic modules. For compatibility, the module keeps that name and stays open to
 * reflection.
 */
open module holdfast.jdbc {
    requires transitive holdfast.client;
    requires transitive java.sql;
    requires static org.jspecify;

    exports dev.holdfast.jdbc;
}
