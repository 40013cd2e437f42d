package dev.holdfast.jdbc;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;

/** SQL text split into statements, with just enough parsing to recognize each statement by its leading keywords. */
record SqlText(List<ParsedStatement> statements) {

    /**
     * The number of leading words kept per statement. The longest prefix to match is
     * {@code CREATE OR REPLACE FUNCTION}.
     */
    private static final int MAX_LEADING_WORDS = 4;

    private static final Pattern COMMIT = Pattern.compile("COMMIT |END |PREPARE TRANSACTION ");
    private static final Pattern ROLLBACK = Pattern.compile("(ROLLBACK|ABORT) (?!(WORK |TRANSACTION )?TO )");
    private static final Pattern CREATE_ROUTINE = Pattern.compile("CREATE (OR REPLACE )?(FUNCTION|PROCEDURE) ");

    /**
     * One SQL statement.
     *
     * @param leadingWords the statement's leading words, in upper case, each followed by a space. An {@code @} counts as a
     *     word.
     * @param text the statement's original text
     */
    record ParsedStatement(String leadingWords, String text) {

        boolean beginsWith(Pattern beginning) {
            return beginning.matcher(leadingWords).lookingAt();
        }
    }

    static SqlText of(String sql, SqlSyntax syntax) {
        return new SqlText(new Splitter(sql, syntax).split());
    }

    boolean commits() {
        return anyStatementStartsWith(COMMIT);
    }

    /**
     * Whether a statement rolls back the whole transaction, not just to a savepoint. Later statements of the same text
     * or batch would then run in a new transaction.
     */
    boolean rollsBack() {
        return anyStatementStartsWith(ROLLBACK);
    }

    boolean anyStatementStartsWith(Pattern beginning) {
        return statements.stream().anyMatch(statement -> statement.beginsWith(beginning));
    }

    boolean allStatementsStartWith(Pattern beginning) {
        return statements.stream().allMatch(statement -> statement.beginsWith(beginning));
    }

    private static final class Splitter {

        private final String sql;
        private final SqlSyntax syntax;
        private final List<ParsedStatement> statements = new ArrayList<>();
        private final List<String> leadingWords = new ArrayList<>();
        private int statementStart;
        private int parenthesisDepth;

        /** The previous token if it was a word, or else empty. White space and comments do not count as tokens. */
        private String previousWord = "";

        /**
         * Whether the splitter is inside a function or procedure body that began with {@code BEGIN ATOMIC}. The next
         * {@code END} statement closes that body, and is not a commit.
         */
        private boolean isInRoutineBody;

        Splitter(String sql, SqlSyntax syntax) {
            this.sql = sql;
            this.syntax = syntax;
        }

        List<ParsedStatement> split() {
            int at = 0;
            while (at < sql.length()) {
                at = consumeToken(at);
            }
            finishStatement(sql.length());
            return List.copyOf(statements);
        }

        /** Consumes the token, comment or white space at the given index, and returns the index after it. */
        private int consumeToken(int at) {
            char next = sql.charAt(at);
            if (next <= ' ') {
                return at + 1;
            }
            int end = syntax.skipComment(sql, at);
            if (end > at) {
                if (syntax.isExecutableCommentAt(sql, at)) {
                    // The server may run the content of an executable comment. Record it as a statement of unknown
                    // kind, so that validation rejects it.
                    statements.add(new ParsedStatement("/*! ", sql.substring(at, end)));
                }
                return end;
            }
            end = syntax.skipQuoted(sql, at);
            if (end == at) {
                end = SqlSyntax.skipWord(sql, at);
                if (end > at) {
                    addWord(sql.substring(at, end), end);
                    return end;
                }
            }
            previousWord = "";
            switch (next) {
                case ';' -> finishStatement(at + 1);
                case '(' -> parenthesisDepth++;
                case ')' -> parenthesisDepth--;
                default -> {}
            }
            return Math.max(end, at + 1);
        }

        private void addWord(String word, int end) {
            if (isInRoutineBody && leadingWords.isEmpty() && word.equalsIgnoreCase("END")) {
                isInRoutineBody = false;
            } else if (opensRoutineBody(word)) {
                finishStatement(end);
                isInRoutineBody = true;
            } else if (leadingWords.size() < MAX_LEADING_WORDS) {
                leadingWords.add(word.toUpperCase(Locale.ROOT));
            }
            previousWord = word;
        }

        private boolean opensRoutineBody(String word) {
            return word.equalsIgnoreCase("ATOMIC")
                    && previousWord.equalsIgnoreCase("BEGIN")
                    && parenthesisDepth == 0
                    && CREATE_ROUTINE.matcher(joinLeadingWords()).lookingAt();
        }

        private String joinLeadingWords() {
            return String.join(" ", leadingWords) + " ";
        }

        private void finishStatement(int end) {
            if (!leadingWords.isEmpty()) {
                statements.add(new ParsedStatement(joinLeadingWords(), sql.substring(statementStart, end)));
                leadingWords.clear();
            }
            statementStart = end;
            parenthesisDepth = 0;
        }
    }
}
