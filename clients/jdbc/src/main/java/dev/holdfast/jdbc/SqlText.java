package dev.holdfast.jdbc;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;

/** SQL text split into statements, with just enough parsing to recognize each statement by its leading keywords. */
record SqlText(List<Part> statements) {

    /**
     * The number of leading words kept per statement. The longest prefix to match is
     * {@code CREATE OR REPLACE FUNCTION}.
     */
    private static final int WORDS = 4;

    private static final Pattern COMMIT = Pattern.compile("COMMIT |END |PREPARE TRANSACTION ");
    private static final Pattern ROLLBACK = Pattern.compile("(ROLLBACK|ABORT) (?!(WORK |TRANSACTION )?TO )");
    private static final Pattern ROUTINE = Pattern.compile("CREATE (OR REPLACE )?(FUNCTION|PROCEDURE) ");

    /**
     * One SQL statement.
     *
     * @param words the statement's leading words, in upper case, each followed by a space. An {@code @} counts as a
     *     word.
     * @param text the statement's original text
     */
    record Part(String words, String text) {

        boolean beginsWith(Pattern beginning) {
            return beginning.matcher(words).lookingAt();
        }
    }

    static SqlText of(String sql, Syntax syntax) {
        return new SqlText(new Splitter(sql, syntax).split());
    }

    boolean commits() {
        return has(COMMIT);
    }

    /**
     * Whether a statement rolls back the whole transaction, not just to a savepoint. Later statements of the same text
     * or batch would then run in a new transaction.
     */
    boolean rollsBack() {
        return has(ROLLBACK);
    }

    boolean has(Pattern beginning) {
        return statements.stream().anyMatch(statement -> statement.beginsWith(beginning));
    }

    boolean hasOnly(Pattern beginning) {
        return statements.stream().allMatch(statement -> statement.beginsWith(beginning));
    }

    private static final class Splitter {

        private final String sql;
        private final Syntax syntax;
        private final List<Part> statements = new ArrayList<>();
        private final List<String> words = new ArrayList<>();
        private int start;
        private int parentheses;

        /** The previous token if it was a word, or else empty. White space and comments do not count as tokens. */
        private String previous = "";

        /**
         * Whether the splitter is inside a function or procedure body that began with {@code BEGIN ATOMIC}. The next
         * {@code END} statement closes that body, and is not a commit.
         */
        private boolean isInBody;

        Splitter(String sql, Syntax syntax) {
            this.sql = sql;
            this.syntax = syntax;
        }

        List<Part> split() {
            int at = 0;
            while (at < sql.length()) {
                at = read(at);
            }
            finish(sql.length());
            return List.copyOf(statements);
        }

        /** Consumes the token, comment or white space at the given index, and returns the index after it. */
        private int read(int at) {
            char next = sql.charAt(at);
            if (next <= ' ') {
                return at + 1;
            }
            int end = syntax.afterComment(sql, at);
            if (end > at) {
                if (syntax.hidesCode(sql, at)) {
                    // Recorded as a statement of unknown kind, so it is rejected.
                    statements.add(new Part("/*! ", sql.substring(at, end)));
                }
                return end;
            }
            end = syntax.afterQuoted(sql, at);
            if (end == at) {
                end = Syntax.afterWord(sql, at);
                if (end > at) {
                    add(sql.substring(at, end), end);
                    return end;
                }
            }
            previous = "";
            switch (next) {
                case ';' -> finish(at + 1);
                case '(' -> parentheses++;
                case ')' -> parentheses--;
                default -> {}
            }
            return Math.max(end, at + 1);
        }

        private void add(String word, int end) {
            if (isInBody && words.isEmpty() && word.equalsIgnoreCase("END")) {
                isInBody = false;
            } else if (opensBody(word)) {
                finish(end);
                isInBody = true;
            } else if (words.size() < WORDS) {
                words.add(word.toUpperCase(Locale.ROOT));
            }
            previous = word;
        }

        private boolean opensBody(String word) {
            return word.equalsIgnoreCase("ATOMIC")
                    && previous.equalsIgnoreCase("BEGIN")
                    && parentheses == 0
                    && ROUTINE.matcher(beginning()).lookingAt();
        }

        private String beginning() {
            return String.join(" ", words) + " ";
        }

        private void finish(int end) {
            if (!words.isEmpty()) {
                statements.add(new Part(beginning(), sql.substring(start, end)));
                words.clear();
            }
            start = end;
            parentheses = 0;
        }
    }
}
