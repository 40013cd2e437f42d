package dev.holdfast.logging;

import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** Escapes text from users, such as a key, so that it cannot start a new line or control a terminal. Thread-safe. */
public final class VisibleText {
    /** Control, format and unassigned characters, unpaired surrogates, and all separators except the space. */
    private static final Pattern INVISIBLE = Pattern.compile("[\\p{C}\\p{Z}&&[^ ]]");

    private VisibleText() {}

    /** Returns the text with each line break and each invisible character replaced by its JSON escape sequence. */
    public static String escape(String text) {
        return INVISIBLE.matcher(text).replaceAll(found -> Matcher.quoteReplacement(escapeSequence(found)));
    }

    /** Returns the text as a JSON string in which all characters are visible. */
    static String quote(String text) {
        return '"' + escape(text.replace("\\", "\\\\").replace("\"", "\\\"")) + '"';
    }

    private static String escapeSequence(MatchResult character) {
        return switch (character.group()) {
            case "\n" -> "\\n";
            case "\t" -> "\\t";
            case String other -> other.chars().mapToObj("\\u%04x"::formatted).collect(Collectors.joining());
        };
    }
}
