package dev.holdfast.jdbc;

import java.io.IOException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.condition.EnabledIf;

@Tag("slice-java-libraries")
@EnabledIf(value = "isInstalled", disabledReason = "install MySQL, or put its mysqld on the PATH")
class MySqlTest extends InnoDbContract {

    private static InnoDbServer server;

    static boolean isInstalled() throws IOException {
        return InnoDbServer.Kind.MYSQL.program().isPresent();
    }

    @BeforeAll
    static void start() throws Exception {
        server = InnoDbServer.start(InnoDbServer.Kind.MYSQL);
    }

    @AfterAll
    static void stop() throws IOException {
        server.close();
    }

    @Override
    String url() {
        return server.jdbcUrl();
    }
}
