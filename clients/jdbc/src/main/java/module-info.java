/* A DataSource that checks fencing tokens. */
module holdfast.jdbc {
    requires transitive holdfast.client;
    requires transitive java.sql;
    requires static org.jspecify;

    exports dev.holdfast.jdbc;
}
