package dev.holdfast.operator.webhook;

import java.nio.ByteBuffer;

/**
 * An estimate of the heap memory that an AdmissionReview needs, made without parsing it. The body's length is a poor
 * measure: 128 KiB of empty containers would exceed the operator's heap, because each container adds an entry to the
 * patch.
 */
sealed interface ReviewMemoryEstimate {

    /**
     * The heap memory needed by the largest review that stays within the limits on pod spec list entries and on JSON
     * tokens. Estimates are capped at this value.
     */
    long MAX_MEMORY_BYTES = 24L << 20;

    /**
     * The limit on the total number of containers, volumes and other entries in the pod spec's lists. It is far above
     * that of any real pod.
     */
    int MAX_POD_SPEC_LIST_ENTRIES = 5000;

    /**
     * The JSON nesting depth of an entry in a pod spec's list, such as a container: review, request, pod, spec, list.
     */
    int JSON_DEPTH_OF_POD_SPEC_LIST_ENTRIES = 5;

    /** Heap bytes for each byte of the body: the raw bytes, the parser's characters and the resulting strings. */
    int HEAP_BYTES_PER_BODY_BYTE = 5;

    /** Heap bytes for each JSON object or array, which exists both as a tree node and as a model object. */
    int HEAP_BYTES_PER_OBJECT = 600;

    int HEAP_BYTES_PER_FIELD = 200;
    int HEAP_BYTES_PER_POD_SPEC_LIST_ENTRY = 2500;

    /** Estimates the memory for a request body, and consumes the buffer. */
    static ReviewMemoryEstimate of(ByteBuffer body) {
        long memoryBytes = (long) HEAP_BYTES_PER_BODY_BYTE * body.remaining();
        int depth = 0;
        int entries = 0;
        boolean inString = false;
        boolean escaped = false;
        while (body.hasRemaining()) {
            byte next = body.get();
            if (next == 0) { // Jackson would accept UTF-16, in which this scan cannot find the end of a string.
                return new Rejected("the body is not a JSON document in UTF-8");
            } else if (inString) {
                inString = escaped || next != '"';
                escaped = !escaped && next == '\\';
            } else if (next == '"') {
                inString = true;
            } else if (next == '{' || next == '[') {
                entries += depth == JSON_DEPTH_OF_POD_SPEC_LIST_ENTRIES ? 1 : 0;
                depth++;
                memoryBytes += HEAP_BYTES_PER_OBJECT;
            } else if (next == '}' || next == ']') {
                depth--;
            } else if (next == ',') {
                memoryBytes += HEAP_BYTES_PER_FIELD;
            }
        }
        return entries > MAX_POD_SPEC_LIST_ENTRIES
                ? new Rejected("a pod has at most " + MAX_POD_SPEC_LIST_ENTRIES
                        + " containers, volumes and similar entries together")
                : new Accepted(
                        Math.min(MAX_MEMORY_BYTES, memoryBytes + (long) HEAP_BYTES_PER_POD_SPEC_LIST_ENTRY * entries));
    }

    /** The review can be processed, and needs an estimated {@code memoryBytes} bytes, at most {@link #MAX_MEMORY_BYTES}. */
    record Accepted(long memoryBytes) implements ReviewMemoryEstimate {}

    record Rejected(String reason) implements ReviewMemoryEstimate {}
}
