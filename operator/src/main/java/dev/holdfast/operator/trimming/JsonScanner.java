package dev.holdfast.operator.trimming;

/**
 * A streaming JSON tokenizer that does not validate the grammar. Jackson is unsuitable here: it would buffer each
 * string as a whole, and would reject a whole list because one object is nested too deeply. Not thread-safe.
 */
final class JsonScanner {

    /** Length of a JSON Unicode escape sequence, which is how a control character is serialized. */
    private static final int ESCAPED = 6;

    private static final int LONGEST_LITERAL = 32;

    interface Tokens {

        void open(boolean isObject);

        void close();

        /** Returns how many characters of the next string the scanner should keep. */
        int longest();

        /**
         * Receives a quoted string, which is a field name or a value.
         *
         * @param start the string, truncated to {@link #longest} characters
         * @param size its untruncated length. A control character counts as its escape sequence, because it is
         *     serialized that way again
         */
        void text(String start, int size);

        /** Receives a number, a boolean or null. */
        void literal(String text);
    }

    private enum State {
        BETWEEN,
        LITERAL,
        TEXT,
        ESCAPE,
        HEX
    }

    private final Tokens tokens;
    private StringBuilder token = new StringBuilder();
    private State state = State.BETWEEN;
    private int longest;
    private int size;
    private int code;
    private int digits;

    JsonScanner(Tokens tokens) {
        this.tokens = tokens;
    }

    void read(CharSequence part) {
        for (int i = 0; i < part.length(); i++) {
            char next = part.charAt(i);
            switch (state) {
                case TEXT -> inText(next);
                case BETWEEN -> between(next);
                case LITERAL -> inLiteral(next);
                case ESCAPE -> inEscape(next);
                case HEX -> inHex(next);
            }
        }
    }

    private void between(char next) {
        switch (next) {
            case '{', '[' -> tokens.open(next == '{');
            case '}', ']' -> tokens.close();
            case ',', ':', ' ', '\t', '\r', '\n' -> {}
            case '"' -> {
                state = State.TEXT;
                longest = tokens.longest();
                size = 0;
            }
            default -> {
                state = State.LITERAL;
                token.append(next);
            }
        }
    }

    private void inLiteral(char next) {
        if (",]} \t\r\n".indexOf(next) >= 0) {
            tokens.literal(take());
            between(next);
        } else if (token.length() < LONGEST_LITERAL) {
            token.append(next);
        }
    }

    private void inText(char next) {
        if (next == '\\') {
            state = State.ESCAPE;
        } else if (next == '"') {
            if (size > longest && !token.isEmpty() && Character.isHighSurrogate(token.charAt(token.length() - 1))) {
                token.setLength(token.length() - 1);
            }
            tokens.text(take(), size);
        } else {
            append(next);
        }
    }

    private void inEscape(char next) {
        state = next == 'u' ? State.HEX : State.TEXT;
        code = 0;
        digits = 0;
        if (state == State.TEXT) {
            int control = "bfnrt".indexOf(next);
            append(control < 0 ? next : "\b\f\n\r\t".charAt(control));
        }
    }

    private void inHex(char next) {
        code = code * 16 + Character.digit(next, 16);
        digits++;
        if (digits == 4) {
            state = State.TEXT;
            append((char) code);
        }
    }

    private void append(char next) {
        size += next < ' ' && next != '\n' ? ESCAPED : 1;
        if (size <= longest) {
            token.append(next);
        }
    }

    private String take() {
        String text = token.toString();
        // Drop the buffer. A watch lasts for minutes, and must not retain the capacity of its longest string.
        token = new StringBuilder();
        state = State.BETWEEN;
        return text;
    }
}
