package dev.holdfast.redlock.internal.redis;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.util.function.UnaryOperator;

/** Malformed or unexpected responses that no real Redis node sends. */
public enum InvalidResponse implements UnaryOperator<byte[]> {
    NOTHING(""),
    ANOTHER_PROTOCOL("HTTP/1.1 400 Bad Request\r\n\r\n"),
    OK("+OK\r\n"),
    ONE(":1\r\n"),
    NO_STRING("$-1\r\n"),
    NO_ARRAY("*-1\r\n"),
    EMPTY_ARRAY("*0\r\n"),
    EMPTY_ANSWERS("*1\r\n*0\r\n"),
    WRONG_TYPES("*1\r\n*3\r\n$4\r\nHELD\r\n*0\r\n$-1\r\n"),
    TOO_FEW_FIELDS("*1\r\n*1\r\n$4\r\nHELD\r\n"),
    NO_NUMBERS("*1\r\n*5\r\n$4\r\nHELD\r\n$1\r\na\r\n$3\r\none\r\n$3\r\ntwo\r\n$5\r\nthree\r\n"),
    NUMBERS_BELOW_ZERO("*1\r\n*5\r\n$4\r\nHELD\r\n$1\r\na\r\n:1\r\n:1\r\n:-9223372036854775808\r\n"),
    THE_LARGEST_NUMBER("*1\r\n*5\r\n$4\r\nHELD\r\n$1\r\na\r\n:1\r\n:1\r\n:4503599627370495\r\n"),
    NAMELESS_HOLDER("*1\r\n*5\r\n$4\r\nHELD\r\n$0\r\n\r\n:1\r\n:1\r\n:1\r\n"),
    ANSWER_TO_ANOTHER_REQUEST("*1\r\n*6\r\n$9\r\nFORGOTTEN\r\n$1\r\na\r\n$1\r\na\r\n$1\r\na\r\n:1\r\n:1\r\n"),
    TWO_GIGABYTES("$2000000000\r\n"),
    TWO_BILLION_ELEMENTS("*2000000000\r\n"),
    ENDLESS_LINE("+" + "a".repeat(16 << 20)),
    NESTED_WITHOUT_END("*1\r\n".repeat(200_000)),
    A_MILLION_ERRORS("*1000000\r\n" + "-a\r\n".repeat(1_000_000)),
    /** The node's real answer, and one more. */
    MORE_THAN_REQUESTED("") {
        @Override
        public byte[] apply(byte[] realAnswer) {
            return (new String(realAnswer, US_ASCII) + ":1\r\n").getBytes(US_ASCII);
        }
    };

    private final String text;

    InvalidResponse(String text) {
        this.text = text;
    }

    @Override
    public byte[] apply(byte[] realAnswer) {
        return text.getBytes(US_ASCII);
    }
}
