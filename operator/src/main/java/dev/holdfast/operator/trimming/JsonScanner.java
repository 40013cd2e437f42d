package dev.holdfast.operator.trimming;

/**
 * Splits JSON into tokens while it arrives, and checks no grammar. Jackson would buffer each text as a whole, and would
 * refuse a whole list for one object that is nested too deeply. Not thread-safe.
 */
final class JsonScanner {

    /** The length of an escape such as that of a control character. */
    private static final int ESCAPED = 6;

    private static final int LONGEST_LITERAL = 32;

    interface Tokens {

        void open(boolean isObject);

        void close();

        /** How much of the next text is wanted. */
        int longest();

        /**
         * A name or a value in quotes.
         *
         * @param start at most {@link #longest} of it
         * @param size its whole length. A control character counts as its escape, because it is written that way again
         */
        void text(String start, int size);

        /** A number, a boolean or null. */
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
        // A watch lasts for minutes, and must not keep the buffer of its longest text.
        token = new StringBuilder();
        state = State.BETWEEN;
        return text;
    }
}
