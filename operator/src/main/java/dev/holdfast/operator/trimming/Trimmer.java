package dev.holdfast.operator.trimming;

import static dev.holdfast.operator.trimming.Shape.fields;
import static dev.holdfast.operator.trimming.Shape.items;
import static dev.holdfast.operator.trimming.Shape.text;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.holdfast.operator.api.SecretView;
import dev.holdfast.operator.trimming.Kinds.Kind;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.CodingErrorAction;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Trims the response to one API request, chunk by chunk. Not thread-safe. */
final class Trimmer {

    /** Matches the path of a Kubernetes API request. It allows any prefix, because a proxy may add one. */
    private static final Pattern PATH = Pattern.compile(
            ".*?/(?:api/v1|apis/[^/]+/v[^/]+)(?:/namespaces/[^/]+)?/(?<plural>[^/]+)(?<name>/[^/]+(?:/status)?)?");

    private static final int LONGEST_CONTINUE = 8 << 10;

    private final StringBuilder trimmed = new StringBuilder();
    private final TrimmedTree tree;
    private final JsonScanner scanner;
    private final CharsetDecoder decoder = UTF_8.newDecoder().onMalformedInput(CodingErrorAction.REPLACE);

    /** The leading bytes of a UTF-8 character whose remaining bytes have not arrived yet. */
    private ByteBuffer undecoded = ByteBuffer.allocate(0);

    private Trimmer(Shape shape, UnaryOperator<ObjectNode> edit) {
        this.tree = new TrimmedTree(
                shape, document -> trimmed.append(edit.apply(document)).append('\n'));
        this.scanner = new JsonScanner(tree);
    }

    static Trimmer ofRefusal() {
        return new Trimmer(Kinds.REFUSAL, UnaryOperator.identity());
    }

    /** Returns the trimmer for a successful response to this request. Empty if the response is not trimmed. */
    static Optional<Trimmer> of(String method, URI uri) {
        Matcher path = PATH.matcher(uri.getPath());
        if (!path.matches()) {
            return Optional.empty();
        }
        List<String> query =
                List.of(Objects.requireNonNullElse(uri.getQuery(), "").split("&", -1));
        boolean isRead = method.equals("GET");
        boolean isOne = path.group("name") != null;
        if (query.contains(ProxyView.PARAMETER)) {
            return Optional.of(new Trimmer(Kinds.PROXY_VARIABLES, UnaryOperator.identity()));
        }
        if (isRead && isOne && path.group("plural").equals("secrets")) {
            // A request without a view is for a Secret in the operator's own namespace, which is not trimmed.
            return Stream.of(SecretView.values())
                    .filter(view -> query.contains(view.queryParameter()))
                    .findAny()
                    .map(view -> new Trimmer(Kinds.of(view), UnaryOperator.identity()));
        }
        boolean isCordoned =
                path.group("plural").equals("nodes") && query.contains("fieldSelector=spec.unschedulable=true");
        Optional<Kind> known = isCordoned ? Optional.of(Kinds.CORDONED_MACHINE) : Kinds.of(path.group("plural"));
        return known.map(kind -> {
            if (query.contains("watch=true")) {
                return ofWatch(kind);
            }
            return isRead && !isOne ? ofList(kind) : new Trimmer(kind.shape(), UnaryOperator.identity());
        });
    }

    private static Trimmer ofList(Kind kind) {
        return new Trimmer(
                fields().with(text(64), "apiVersion", "kind")
                        .with(fields().with(text(LONGEST_CONTINUE), "resourceVersion", "continue"), "metadata")
                        .with(
                                items(Integer.MAX_VALUE, kind.shape())
                                        .where((item, _) -> kind.isOurs().test(item)),
                                "items"),
                UnaryOperator.identity());
    }

    /**
     * Returns the trimmer for watch events. It reports an object that should not be cached as deleted, as the API
     * server does with one that no longer matches a selector. A cache that does not have the object ignores that event.
     */
    private static Trimmer ofWatch(Kind kind) {
        return new Trimmer(fields().with(text(64), "type").with(kind.shape(), "object"), event -> {
            boolean isChange =
                    Set.of("ADDED", "MODIFIED").contains(event.path("type").asText());
            return isChange && !kind.isOurs().test(event.path("object")) ? event.put("type", "DELETED") : event;
        });
    }

    /** Consumes a chunk, and returns the trimmed documents that it completes, one per line. Usually there are none. */
    String read(CharSequence part) {
        scanner.read(part);
        String documents = trimmed.toString();
        trimmed.setLength(0);
        trimmed.trimToSize();
        return documents;
    }

    /** Like {@link #read(CharSequence)}, for a chunk of UTF-8 bytes. */
    String read(ByteBuffer part) {
        undecoded = ByteBuffer.allocate(undecoded.remaining() + part.remaining())
                .put(undecoded)
                .put(part)
                .flip();
        CharBuffer text = CharBuffer.allocate(undecoded.remaining());
        decoder.decode(undecoded, text, false);
        return read(text.flip().toString());
    }

    boolean isUnfinished() {
        return tree.isUnfinished();
    }
}
