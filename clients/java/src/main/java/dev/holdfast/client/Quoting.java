package dev.holdfast.client;

import java.util.List;
import java.util.stream.Collectors;

/**
 * Quotes the application's text for messages and for JSON.
 *
 * @hidden Only for Holdfast's own libraries.
 */
public final class Quoting {

    private Quoting() {}

    /**
     * Returns the text as a string literal of both Java and JSON. Like the Java compiler, this escapes everything but
     * printable ASCII, so that line breaks and invisible characters show.
     */
    public static String quote(String text) {
        StringBuilder quoted = new StringBuilder("\"");
        text.chars().forEach(each -> {
            int escape = "\"\\\n\r\t".indexOf(each);
            if (escape >= 0) {
                quoted.append('\\').append("\"\\nrt".charAt(escape));
            } else if (each < ' ' || each > '~') {
                quoted.append("\\u%04x".formatted(each));
            } else {
                quoted.append((char) each);
            }
        });
        return quoted.append('"').toString();
    }

    /** Names keys in a message, as in {@code key "order-7" of lock "orders"}. */
    public static String describeKeys(String lock, List<String> keys) {
        return (keys.size() == 1 ? "key " : "keys ")
                + keys.stream().map(Quoting::quote).collect(Collectors.joining(", "))
                + " of lock " + quote(lock);
    }
}
