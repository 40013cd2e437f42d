package dev.holdfast.jdbc;

import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The lexical rules of each SQL dialect: where its strings, quoted identifiers and comments end. A semicolon inside
 * them does not end a statement.
 */
enum SqlSyntax {
    POSTGRES,
    /** PostgreSQL with {@code standard_conforming_strings} off, where backslash escapes apply in all strings. */
    POSTGRES_WITH_ESCAPES,
    MYSQL,
    /** MySQL in {@code ANSI_QUOTES} mode, where double quotes enclose an identifier without backslash escapes. */
    MYSQL_WITH_ANSI_QUOTES,
    /** MySQL in {@code NO_BACKSLASH_ESCAPES} mode, where a backslash is an ordinary character. */
    MYSQL_WITHOUT_ESCAPES,
    H2;

    private static final String IDENTIFIER_START_CHARS = "A-Za-z_\\x{80}-\\x{10FFFF}";
    private static final Pattern WORD =
            Pattern.compile("@|[" + IDENTIFIER_START_CHARS + "][" + IDENTIFIER_START_CHARS + "0-9$]*+");
    private static final Pattern DOLLAR_QUOTE =
            Pattern.compile("\\$([" + IDENTIFIER_START_CHARS + "][" + IDENTIFIER_START_CHARS + "0-9]*+)?\\$");
    private static final Pattern POSTGRES_COMMENT = Pattern.compile("--[^\r\n]*+");
    private static final Pattern H2_COMMENT = Pattern.compile("(--|//)[^\r\n]*+");
    private static final Pattern MYSQL_COMMENT = Pattern.compile("(#|--(?=[\\x00-\\x20\\x7F]|\\z))[^\n]*+");

    /**
     * Matches the quote pairs that continue a PostgreSQL string literal instead of ending it: a doubled quote, or two
     * quotes separated by a line break.
     */
    private static final Pattern STRING_CONTINUATION = Pattern.compile("'([ \t\f]*+[\r\n]\\s*+)?'");

    /** Returns the index after the word that starts at {@code at}, or {@code at} if none starts there. */
    static int skipWord(String sql, int at) {
        char next = sql.charAt(at);
        return Character.isLetter(next) || next == '_' || next == '@' || next >= 0x80 ? skipPast(WORD, sql, at) : at;
    }

    /** Whether a MySQL or MariaDB executable comment, whose content the server may run, starts at {@code at}. */
    boolean isExecutableCommentAt(String sql, int at) {
        return isMySql() && (sql.startsWith("/*!", at) || sql.startsWith("/*M!", at));
    }

    /** Returns the index after the comment that starts at {@code at}, or {@code at} if none starts there. */
    int skipComment(String sql, int at) {
        if (sql.startsWith("/*", at)) {
            return isMySql() ? skipPast("*/", sql, at + 2) : skipNestedComment(sql, at + 2);
        }
        if ("-/#".indexOf(sql.charAt(at)) < 0) {
            return at;
        }
        return skipPast(isMySql() ? MYSQL_COMMENT : this == H2 ? H2_COMMENT : POSTGRES_COMMENT, sql, at);
    }

    /**
     * Returns the index after the string or quoted identifier that starts at {@code at}, or {@code at} if none starts
     * there.
     */
    int skipQuoted(String sql, int at) {
        if (isPostgres()) {
            return skipPostgresQuoted(sql, at);
        }
        return switch (sql.charAt(at)) {
            case '\'' -> skipPastClosingQuote('\'', sql, at + 1, this == MYSQL || this == MYSQL_WITH_ANSI_QUOTES);
            case '"' -> skipPastClosingQuote('"', sql, at + 1, this == MYSQL);
            case '`' -> skipPast("`", sql, at + 1);
            default -> this == H2 && sql.startsWith("$$", at) ? skipPast("$$", sql, at + 2) : at;
        };
    }

    private boolean isPostgres() {
        return this == POSTGRES || this == POSTGRES_WITH_ESCAPES;
    }

    private boolean isMySql() {
        return !isPostgres() && this != H2;
    }

    private int skipPostgresQuoted(String sql, int at) {
        return switch (sql.charAt(at)) {
            case '\'' -> skipPostgresString(sql, at + 1, this == POSTGRES_WITH_ESCAPES);
            case 'E', 'e' -> sql.startsWith("'", at + 1) ? skipPostgresString(sql, at + 2, true) : at;
            case '"' -> skipPast("\"", sql, at + 1);
            case '$' -> {
                int body = skipPast(DOLLAR_QUOTE, sql, at);
                yield body > at ? skipPast(sql.substring(at, body), sql, body) : at;
            }
            default -> at;
        };
    }

    private static int skipPostgresString(String sql, int from, boolean hasEscapes) {
        int at = from;
        while (true) {
            int end = skipPastClosingQuote('\'', sql, at, hasEscapes);
            if (end == sql.length()) {
                return end;
            }
            at = skipPast(STRING_CONTINUATION, sql, end - 1);
            if (at < end) {
                return end;
            }
        }
    }

    private static int skipPastClosingQuote(char quote, String sql, int from, boolean hasEscapes) {
        int at = from;
        while (at < sql.length() && sql.charAt(at) != quote) {
            at += hasEscapes && sql.charAt(at) == '\\' ? 2 : 1;
        }
        return Math.min(at + 1, sql.length());
    }

    private static int skipNestedComment(String sql, int from) {
        int at = from;
        int depth = 1;
        while (depth > 0 && at < sql.length()) {
            int change = sql.startsWith("/*", at) ? 1 : sql.startsWith("*/", at) ? -1 : 0;
            depth += change;
            at += change == 0 ? 1 : 2;
        }
        return at;
    }

    private static int skipPast(String closing, String sql, int from) {
        int at = sql.indexOf(closing, from);
        return at < 0 ? sql.length() : at + closing.length();
    }

    /** Returns the index after the pattern's match at {@code at}, or {@code at} if it does not match there. */
    private static int skipPast(Pattern pattern, String sql, int at) {
        Matcher match = pattern.matcher(sql).region(at, sql.length());
        return match.lookingAt() ? match.end() : at;
    }
}
