package dev.holdfast.operator.webhook;

import java.nio.ByteBuffer;

/**
 * Estimates the memory for a review without parsing it. Its length says little: 128 KiB of empty containers would need
 * more than the operator's heap, because each container gets an entry in the patch.
 */
sealed interface ReviewSize {

    /** The memory of the largest review that passes {@link #MOST_ENTRIES} and the handler's limit of tokens. */
    long LARGEST = 24L << 20;

    /** Containers, volumes and the other entries of a pod's own lists. No pod has nearly as many. */
    int MOST_ENTRIES = 5000;

    /** In the review, its request, the pod, its spec, and a list. */
    int DEPTH_OF_ENTRIES = 5;

    /** The bytes, the parser's characters, and the strings. */
    int PER_BYTE = 5;

    /** As a node of the tree, and as an object of the model. */
    int PER_OBJECT = 600;

    int PER_FIELD = 200;
    int PER_ENTRY = 2500;

    /** Reads the body to its end. */
    static ReviewSize of(ByteBuffer body) {
        long memory = (long) PER_BYTE * body.remaining();
        int depth = 0;
        int entries = 0;
        boolean inString = false;
        boolean escaped = false;
        while (body.hasRemaining()) {
            byte next = body.get();
            if (next == 0) { // The parser would read UTF-16 too, in which this method cannot tell where a string ends.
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

    /** It needs this many bytes, at most {@link #LARGEST}. */
    record Fits(long memory) implements ReviewSize {}

    record Refused(String reason) implements ReviewSize {}
}
