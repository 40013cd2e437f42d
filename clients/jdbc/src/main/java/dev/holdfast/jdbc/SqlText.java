package dev.holdfast.jdbc;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The statements of a text, split by the lexical rules of PostgreSQL.
 *
 * @param statements the first words of each statement, in upper case, with a space after each
 */
record SqlText(List<String> statements) {

    /** The longest beginning that matters is {@code ROLLBACK WORK TO}. */
    private static final int WORDS = 3;

    private static final Pattern COMMIT = Pattern.compile("COMMIT |END |PREPARE TRANSACTION ");
    private static final Pattern ROLLBACK = Pattern.compile("(ROLLBACK|ABORT) (?!(WORK |TRANSACTION )?TO )");
    private static final Pattern SETTING = Pattern.compile("(SET|RESET|SHOW|LOCK|BEGIN|START) ");

    private static final String LETTER = "A-Za-z_\\x{80}-\\x{10FFFF}";
    private static final Pattern WORD = Pattern.compile("[" + LETTER + "][" + LETTER + "0-9$]*+");
    private static final Pattern DOLLAR_QUOTE = Pattern.compile("\\$([" + LETTER + "][" + LETTER + "0-9]*+)?\\$");
    private static final Pattern LINE_COMMENT = Pattern.compile("--[^\r\n]*+");

    /** A doubled quote does not end a string. Nor do two quotes with a line break between them. */
    private static final Pattern STRING_GOES_ON = Pattern.compile("'([ \t\f]*+[\r\n]\\s*+)?'");

    /**
     * Splits a text.
     *
     * @param isConforming the setting {@code standard_conforming_strings}. Without it, backslashes escape in all strings.
     */
    static SqlText of(String sql, boolean isConforming) {
        List<String> statements = new ArrayList<>();
        List<String> words = new ArrayList<>();
        int at = 0;
        while (at < sql.length()) {
            char next = sql.charAt(at);
            int end = at + 1;
            if (next == ';') {
                finish(words, statements);
            } else if (next == '\'') {
                end = afterString(sql, at + 1, !isConforming);
            } else if (sql.regionMatches(true, at, "E'", 0, 2)) {
                end = afterString(sql, at + 2, true);
            } else if (next == '"') {
                end = after("\"", sql, at + 1);
            } else if (sql.startsWith("--", at)) {
                end = after(LINE_COMMENT, sql, at);
            } else if (sql.startsWith("/*", at)) {
                end = afterComment(sql, at + 2);
            } else if (next == '$') {
                int body = after(DOLLAR_QUOTE, sql, at);
                end = body > at ? after(sql.substring(at, body), sql, body) : end;
            } else if (Character.isLetter(next) || next == '_' || next >= 0x80) {
                end = Math.max(end, after(WORD, sql, at));
                if (words.size() < WORDS) {
                    words.add(sql.substring(at, end).toUpperCase(Locale.ROOT));
                }
            }
            at = end;
        }
        finish(words, statements);
        return new SqlText(List.copyOf(statements));
    }

    boolean commits() {
        return has(COMMIT);
    }

    /** Whether it rolls back the whole transaction. PostgreSQL commits what follows in the same text or batch. */
    boolean rollsBack() {
        return has(ROLLBACK);
    }

    /** Whether it neither reads nor writes. Such statements may have to come before the first query of a transaction. */
    boolean onlyPrepares() {
        return !statements.isEmpty()
                && statements.stream().allMatch(words -> SETTING.matcher(words).lookingAt());
    }

    private boolean has(Pattern beginning) {
        return statements.stream().anyMatch(words -> beginning.matcher(words).lookingAt());
    }

    private static void finish(List<String> words, List<String> statements) {
        if (!words.isEmpty()) {
            statements.add(String.join(" ", words) + " ");
            words.clear();
        }
    }

    private static int afterString(String sql, int from, boolean hasEscapes) {
        int at = from;
        while (at < sql.length()) {
            if (sql.charAt(at) == '\'') {
                int rest = after(STRING_GOES_ON, sql, at);
                if (rest == at) {
                    return at + 1;
                }
                at = rest;
            } else {
                at += hasEscapes && sql.charAt(at) == '\\' ? 2 : 1;
            }
        }
        return sql.length();
    }

    /** Comments nest. */
    private static int afterComment(String sql, int from) {
        int at = from;
        int depth = 1;
        while (depth > 0 && at < sql.length()) {
            int change = sql.startsWith("/*", at) ? 1 : sql.startsWith("*/", at) ? -1 : 0;
            depth += change;
            at += change == 0 ? 1 : 2;
        }
        return at;
    }

    private static int after(String closing, String sql, int from) {
        int at = sql.indexOf(closing, from);
        return at < 0 ? sql.length() : at + closing.length();
    }

    /** Returns {@code at} if the pattern does not match there. */
    private static int after(Pattern pattern, String sql, int at) {
        Matcher match = pattern.matcher(sql).region(at, sql.length());
        return match.lookingAt() ? match.end() : at;
    }
}
