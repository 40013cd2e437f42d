package dev.holdfast.operator.webhook;

import java.nio.ByteBuffer;

/**
 * An estimate of the heap memory that an AdmissionReview needs, made without parsing it. The body's length is a poor
 * measure: 128 KiB of empty containers would exceed the operator's heap, because each container adds an entry to the
 * patch.
 */
sealed interface ReviewSize {

    /**
     * The memory needed by the largest review that stays within {@link #MOST_ENTRIES} and the handler's token limit.
     */
    long LARGEST = 24L << 20;

    /**
     * The limit on the total number of containers, volumes and other entries in the pod spec's lists. It is far above
     * that of any real pod.
     */
    int MOST_ENTRIES = 5000;

    /** The JSON nesting depth of those entries: review, request, pod, spec, list. */
    int DEPTH_OF_ENTRIES = 5;

    /** Heap bytes for each byte of the body: the raw bytes, the parser's characters and the resulting strings. */
    int PER_BYTE = 5;

    /** Heap bytes for each JSON object or array, which exists both as a tree node and as a model object. */
    int PER_OBJECT = 600;

    int PER_FIELD = 200;
    int PER_ENTRY = 2500;

    /** Estimates the memory for a request body, and consumes the buffer. */
    static ReviewSize of(ByteBuffer body) {
        long memory = (long) PER_BYTE * body.remaining();
        int depth = 0;
        int entries = 0;
        boolean inString = false;
        boolean escaped = false;
        while (body.hasRemaining()) {
            byte next = body.get();
            if (next == 0) { // Jackson would accept UTF-16, in which this scan cannot find the end of a string.
                return new Refused("the body is not a JSON document in UTF-8");
            } else if (inString) {
                inString = escaped || next != '"';
                escaped = !escaped && next == '\\';
            } else if (next == '"') {
                inString = true;
            } else if (next == '{' || next == '[') {
                entries += depth == DEPTH_OF_ENTRIES ? 1 : 0;
                depth++;
                memory += PER_OBJECT;
            } else if (next == '}' || next == ']') {
                depth--;
            } else if (next == ',') {
                memory += PER_FIELD;
            }
        }
        return entries > MOST_ENTRIES
                ? new Refused("a pod has at most " + MOST_ENTRIES + " containers, volumes and similar entries together")
                : new Fits(Math.min(LARGEST, memory + (long) PER_ENTRY * entries));
    }

    /** The review can be processed, and needs an estimated {@code memory} bytes, at most {@link #LARGEST}. */
    record Fits(long memory) implements ReviewSize {}

    record Refused(String reason) implements ReviewSize {}
}
