package dev.holdfast.jdbc;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

class SqlTextTest {

    /** Strings, names and comments that are complete in this syntax. */
    private static List<String> pieces(SqlSyntax syntax) {
        List<String> pieces =
                new ArrayList<>(List.of("'a''; END'", "\"'; END\"", "/* '; END */", "-- '; END\n", "a$b"));
        pieces.addAll(
                switch (syntax) {
                    case POSTGRES -> List.of("'\\'", "E'\\'; END'", "$a$'; END$a$", "/* /* */ '; END */", "1 # 2");
                    case POSTGRES_WITH_ESCAPES -> List.of("'\\'; END'", "\"\\\"", "$$'; END$$");
                    case MYSQL -> List.of("'\\'; END'", "\"\\\"; END\"", "`'; END\\`", "# '\r; END\n", "/* /* */");
                    case MYSQL_WITH_ANSI_QUOTES -> List.of("'\\'; END'", "\"\\\"", "1--1");
                    case MYSQL_WITHOUT_ESCAPES -> List.of("'\\'", "\"\\\"", "1--1");
                    case H2 -> List.of("'\\'", "`'; END`", "// '; END\r", "$$'; END$$", "/* /* */ '; END */");
                });
        return pieces;
    }

    @ParameterizedTest
    @EnumSource
    void findsExactlyTheRealCommits(SqlSyntax syntax) {
        Random random = new Random(32);
        List<String> pieces = pieces(syntax);
        for (int round = 0; round < 500; round++) {
            StringBuilder text = new StringBuilder("SELECT");
            boolean commits = false;
            for (int piece = random.nextInt(6); piece >= 0; piece--) {
                text.append(' ').append(pieces.get(random.nextInt(pieces.size())));
                if (random.nextInt(6) == 0) {
                    text.append(";commit;SELECT");
                    commits = true;
                }
            }
            String sql = text.toString();
            String cut = sql.substring(0, random.nextInt(sql.length()));

            assertThat(SqlText.of(sql, syntax).commits()).as(sql).isEqualTo(commits);
            assertThat(SqlText.of(cut, syntax).commits() && !commits).as(cut).isFalse();
        }
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            false | CREATE PROCEDURE p() BEGIN ATOMIC END
            false | create procedure p() begin atomic select 1; end; create procedure q() begin atomic select 1; end;
            true  | CREATE PROCEDURE p() BEGIN ATOMIC END; END
            true  | CREATE PROCEDURE p() BEGIN ATOMIC SELECT begin atomic FROM t; END; END
            true  | CREATE FUNCTION f() RETURNS int RETURN (SELECT begin atomic FROM t); END
            true  | CREATE FUNCTION f(begin pair) RETURNS int RETURN begin.atomic; END
            true  | SELECT begin atomic FROM t; END
            """)
    void onlyTheEndOfARoutineIsNoCommit(boolean commits, String sql) {
        assertThat(SqlText.of(sql, SqlSyntax.POSTGRES).commits()).isEqualTo(commits);
    }
}
