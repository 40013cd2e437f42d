package dev.holdfast.operator.trimming;

/**
 * A streaming JSON tokenizer that does not validate the grammar. Jackson is unsuitable here: it would buffer each
 * string as a whole, and would reject a whole list because one object is nested too deeply. Not thread-safe.
 */
final class JsonScanner {

    /** Length of a JSON Unicode escape sequence, which is how a control character is serialized. */
    private static final int UNICODE_ESCAPE_CHARS = 6;

    private static final int MAX_LITERAL_CHARS = 32;

    interface TokenHandler {

        void startContainer(boolean isObject);

        void endContainer();

        /** Returns how many characters of the next string the scanner should keep. */
        int maxStringChars();

        /**
         * Receives a quoted string, which is a field name or a value.
         *
         * @param prefix the string, truncated to {@link #maxStringChars} characters
         * @param stringLength its untruncated length. A control character counts as its escape sequence, because it is
         *     serialized that way again
         */
        void onString(String prefix, int stringLength);

        /** Receives a number, a boolean or null. */
        void onLiteral(String text);
    }

    private enum State {
        BETWEEN_TOKENS,
        IN_LITERAL,
        IN_STRING,
        IN_ESCAPE,
        IN_UNICODE_ESCAPE
    }

    private final TokenHandler tokenHandler;
    private StringBuilder token = new StringBuilder();
    private State state = State.BETWEEN_TOKENS;
    private int maxStringChars;
    private int stringLength;
    private int escapedCodeUnit;
    private int hexDigitCount;

    JsonScanner(TokenHandler tokenHandler) {
        this.tokenHandler = tokenHandler;
    }

    void read(CharSequence chunk) {
        for (int i = 0; i < chunk.length(); i++) {
            char next = chunk.charAt(i);
            switch (state) {
                case IN_STRING -> scanString(next);
                case BETWEEN_TOKENS -> scanBetweenTokens(next);
                case IN_LITERAL -> scanLiteral(next);
                case IN_ESCAPE -> scanEscape(next);
                case IN_UNICODE_ESCAPE -> scanUnicodeEscape(next);
            }
        }
    }

    private void scanBetweenTokens(char next) {
        switch (next) {
            case '{', '[' -> tokenHandler.startContainer(next == '{');
            case '}', ']' -> tokenHandler.endContainer();
            case ',', ':', ' ', '\t', '\r', '\n' -> {}
            case '"' -> {
                state = State.IN_STRING;
                maxStringChars = tokenHandler.maxStringChars();
                stringLength = 0;
            }
            default -> {
                state = State.IN_LITERAL;
                token.append(next);
            }
        }
    }

    private void scanLiteral(char next) {
        if (",]} \t\r\n".indexOf(next) >= 0) {
            tokenHandler.onLiteral(finishToken());
            scanBetweenTokens(next);
        } else if (token.length() < MAX_LITERAL_CHARS) {
            token.append(next);
        }
    }

    private void scanString(char next) {
        if (next == '\\') {
            state = State.IN_ESCAPE;
        } else if (next == '"') {
            if (stringLength > maxStringChars
                    && !token.isEmpty()
                    && Character.isHighSurrogate(token.charAt(token.length() - 1))) {
                token.setLength(token.length() - 1);
            }
            tokenHandler.onString(finishToken(), stringLength);
        } else {
            append(next);
        }
    }

    private void scanEscape(char next) {
        state = next == 'u' ? State.IN_UNICODE_ESCAPE : State.IN_STRING;
        escapedCodeUnit = 0;
        hexDigitCount = 0;
        if (state == State.IN_STRING) {
            int control = "bfnrt".indexOf(next);
            append(control < 0 ? next : "\b\f\n\r\t".charAt(control));
        }
    }

    private void scanUnicodeEscape(char next) {
        escapedCodeUnit = escapedCodeUnit * 16 + Character.digit(next, 16);
        hexDigitCount++;
        if (hexDigitCount == 4) {
            state = State.IN_STRING;
            append((char) escapedCodeUnit);
        }
    }

    private void append(char next) {
        stringLength += next < ' ' && next != '\n' ? UNICODE_ESCAPE_CHARS : 1;
        if (stringLength <= maxStringChars) {
            token.append(next);
        }
    }

    private String finishToken() {
        String text = token.toString();
        // Drop the buffer. A watch lasts for minutes, and must not retain the capacity of its longest string.
        token = new StringBuilder();
        state = State.BETWEEN_TOKENS;
        return text;
    }
}
