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

/** Trims the answer to one request, part by part. Not thread-safe. */
final class Trimmer {

    /** A proxy may put a prefix before the path. */
    private static final Pattern PATH = Pattern.compile(
            ".*?/(?:api/v1|apis/[^/]+/v[^/]+)(?:/namespaces/[^/]+)?/(?<plural>[^/]+)(?<name>/[^/]+(?:/status)?)?");

    private static final int LONGEST_CONTINUE = 8 << 10;

    private final StringBuilder trimmed = new StringBuilder();
    private final TrimmedTree tree;
    private final JsonScanner scanner;
    private final CharsetDecoder decoder = UTF_8.newDecoder().onMalformedInput(CodingErrorAction.REPLACE);

    /** The first bytes of a character whose other bytes have not arrived. */
    private ByteBuffer undecoded = ByteBuffer.allocate(0);

    private Trimmer(Shape shape, UnaryOperator<ObjectNode> edit) {
        this.tree = new TrimmedTree(
                shape, document -> trimmed.append(edit.apply(document)).append('\n'));
        this.scanner = new JsonScanner(tree);
    }

    static Trimmer ofRefusal() {
        return new Trimmer(Kinds.REFUSAL, UnaryOperator.identity());
    }

    /** For the answer to a request that succeeds. Empty if the answer stays whole. */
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
            // Without a view, it is a Secret of the operator's own namespace.
            return Stream.of(SecretView.values())
                    .filter(view -> query.contains(view.parameter()))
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
     * Reports a foreign object as deleted, as the API server does with one that its selector no longer matches. A cache
     * ignores that if it does not have the object.
     */
    private static Trimmer ofWatch(Kind kind) {
        return new Trimmer(fields().with(text(64), "type").with(kind.shape(), "object"), event -> {
            boolean isChange =
                    Set.of("ADDED", "MODIFIED").contains(event.path("type").asText());
            return isChange && !kind.isOurs().test(event.path("object")) ? event.put("type", "DELETED") : event;
        });
    }

    /** Returns the trimmed documents that end in this part, one a line. Mostly there is none. */
    String read(CharSequence part) {
        scanner.read(part);
        String documents = trimmed.toString();
        trimmed.setLength(0);
        trimmed.trimToSize();
        return documents;
    }

    /** The same for UTF-8. */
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
