package dev.holdfast.local;

import dev.holdfast.local.LauncherException.UsageException;
import java.io.IOException;
import java.io.InputStream;
import java.io.StringReader;
import java.util.ArrayDeque;
import java.util.HashMap;
import org.jspecify.annotations.Nullable;
import org.yaml.snakeyaml.LoaderOptions;
import org.yaml.snakeyaml.Yaml;
import org.yaml.snakeyaml.events.AliasEvent;
import org.yaml.snakeyaml.events.CollectionEndEvent;
import org.yaml.snakeyaml.events.CollectionStartEvent;
import org.yaml.snakeyaml.events.ScalarEvent;

/**
 * Limits the size of all input files together, so that they fit into the launcher's heap. The parser's own limits are
 * not enough: they apply to each document, and the 50 aliases that they allow can expand to millions of values.
 */
final class YamlLimits {
    static final String ADVICE = "pass only the DistributedLock and RedisNodeSet resources";

    private static final int MAX_MEBIBYTES = 8;
    private static final int MAX_VALUES = 500_000;
    private static final int MAX_DEPTH = new LoaderOptions().getNestingDepthLimit();
    private static final int MAX_DOCUMENT_LENGTH = new LoaderOptions().getCodePointLimit();
    /** A long text counts as several values, because each alias can copy it. */
    private static final int CHARACTERS_PER_VALUE = 100;

    private int remainingBytes = MAX_MEBIBYTES << 20;
    private int values;

    /** What an alias adds to the input: a number of values, and levels of nesting. */
    private record Size(int values, int depth) {}

    private record OpenCollection(@Nullable String anchor, int valuesBefore, int depthBefore) {}

    /** Reads the stream to its end, or fails as soon as the input is too large. */
    byte[] read(String fileName, InputStream input) throws IOException, UsageException {
        var bytes = input.readNBytes(remainingBytes + 1);
        remainingBytes -= bytes.length;
        if (remainingBytes < 0) {
            throw new UsageException(
                    fileName + ": the input exceeds the limit of " + MAX_MEBIBYTES + " MiB; " + ADVICE);
        }
        return bytes;
    }

    /** Measures the file as if its aliases were expanded, without building any of its values. */
    void measure(YamlText file) throws UsageException {
        // The parser checks a document's length only between tokens, and needs quadratic time to read a long one.
        if (file.text().lines().anyMatch(line -> line.length() > MAX_DOCUMENT_LENGTH)) {
            throw new UsageException(
                    file.fileName() + ": a line exceeds the limit of " + MAX_DOCUMENT_LENGTH + " characters");
        }
        var sizesByAnchor = new HashMap<@Nullable String, Size>();
        var open = new ArrayDeque<OpenCollection>();
        int depth = 0; // The deepest level that the innermost open collection has reached.
        for (var event : new Yaml().parse(new StringReader(file.text()))) {
            switch (event) {
                case ScalarEvent scalar -> {
                    var size = new Size(1 + scalar.getValue().length() / CHARACTERS_PER_VALUE, 0);
                    sizesByAnchor.put(scalar.getAnchor(), size);
                    values += size.values();
                }
                case CollectionStartEvent start -> {
                    // Until the collection ends, an alias for it is a cycle, which expands without limit.
                    sizesByAnchor.put(start.getAnchor(), new Size(MAX_VALUES, 0));
                    open.push(new OpenCollection(start.getAnchor(), values++, depth));
                    depth = open.size();
                }
                case CollectionEndEvent _ -> {
                    var ended = open.pop();
                    var size = new Size(values - ended.valuesBefore(), depth - open.size());
                    sizesByAnchor.put(ended.anchor(), size);
                    depth = Math.max(depth, ended.depthBefore());
                }
                case AliasEvent alias -> {
                    var size = sizesByAnchor.getOrDefault(alias.getAnchor(), new Size(1, 0));
                    values += size.values();
                    depth = Math.max(depth, open.size() + size.depth());
                }
                default -> {}
            }
            if (values > MAX_VALUES || depth > MAX_DEPTH) {
                var limit = values > MAX_VALUES ? MAX_VALUES + " values" : MAX_DEPTH + " levels of nesting";
                throw file.errorAtLine(
                        event.getStartMark().getLine() + 1,
                        event instanceof AliasEvent alias
                                ? "the alias *%s expands the input past the limit of %s; remove the alias"
                                        .formatted(alias.getAnchor(), limit)
                                : "the input exceeds the limit of " + limit + "; " + ADVICE);
            }
        }
    }
}
