package dev.holdfast.operator.trimming;

import static dev.holdfast.operator.trimming.Shape.fields;
import static dev.holdfast.operator.trimming.Shape.items;
import static dev.holdfast.operator.trimming.Shape.scalar;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.holdfast.operator.api.SecretView;
import dev.holdfast.operator.trimming.TrimRules.KindRule;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.CodingErrorAction;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Trims the response to one API request, chunk by chunk. Not thread-safe. */
final class ResponseTrimmer {

    /** Matches the path of a Kubernetes API request. It allows any prefix, because a proxy may add one. */
    private static final Pattern API_PATH_PATTERN = Pattern.compile(
            ".*?/(?:api/v1|apis/[^/]+/v[^/]+)(?:/namespaces/[^/]+)?/(?<plural>[^/]+)(?<name>/[^/]+(?:/status)?)?");

    private static final int MAX_CONTINUE_TOKEN_CHARS = 8 << 10;

    private final StringBuilder pendingOutput = new StringBuilder();
    private final TrimmedTreeBuilder tree;
    private final JsonScanner scanner;
    private final CharsetDecoder decoder = UTF_8.newDecoder().onMalformedInput(CodingErrorAction.REPLACE);

    /** The leading bytes of a UTF-8 character whose remaining bytes have not arrived yet. */
    private ByteBuffer incompleteUtf8Bytes = ByteBuffer.allocate(0);

    private ResponseTrimmer(Shape shape, UnaryOperator<ObjectNode> edit) {
        this.tree = new TrimmedTreeBuilder(
                shape, document -> pendingOutput.append(edit.apply(document)).append('\n'));
        this.scanner = new JsonScanner(tree);
    }

    static ResponseTrimmer forErrorResponse() {
        return new ResponseTrimmer(TrimRules.ERROR_RESPONSE_SHAPE, UnaryOperator.identity());
    }

    /** Returns the trimmer for a successful response to this request. Empty if the response is not trimmed. */
    static Optional<ResponseTrimmer> forRequest(String method, URI uri) {
        Matcher path = API_PATH_PATTERN.matcher(uri.getPath());
        if (!path.matches()) {
            return Optional.empty();
        }
        List<String> query =
                List.of(Objects.requireNonNullElse(uri.getQuery(), "").split("&", -1));
        boolean isRead = method.equals("GET");
        boolean isSingleObject = path.group("name") != null;
        if (query.contains(ProxyVariableSource.QUERY_PARAMETER)) {
            return Optional.of(new ResponseTrimmer(TrimRules.PROXY_VARIABLES_SHAPE, UnaryOperator.identity()));
        }
        if (isRead && isSingleObject && path.group("plural").equals("secrets")) {
            // A request without a SecretView parameter reads a Secret in the operator's own namespace, so its response
            // is not trimmed.
            return Stream.of(SecretView.values())
                    .filter(view -> query.contains(view.queryParameter()))
                    .findAny()
                    .map(view -> new ResponseTrimmer(TrimRules.of(view), UnaryOperator.identity()));
        }
        boolean isCordoned =
                path.group("plural").equals("nodes") && query.contains("fieldSelector=spec.unschedulable=true");
        Optional<KindRule> known =
                isCordoned ? Optional.of(TrimRules.CORDONED_NODE_RULE) : TrimRules.of(path.group("plural"));
        return known.map(kindRule -> {
            if (query.contains("watch=true")) {
                return forWatch(kindRule);
            }
            Predicate<JsonNode> shouldKeep = NamedObjects.namesIn(query)
                    .<Predicate<JsonNode>>map(names ->
                            item -> names.contains(item.at("/metadata/name").asText()))
                    .orElse(kindRule.shouldCache());
            return isRead && !isSingleObject
                    ? forList(kindRule, shouldKeep)
                    : new ResponseTrimmer(kindRule.shape(), UnaryOperator.identity());
        });
    }

    private static ResponseTrimmer forList(KindRule kindRule, Predicate<JsonNode> shouldKeep) {
        return new ResponseTrimmer(
                fields().with(scalar(64), "apiVersion", "kind")
                        .with(
                                fields().with(scalar(MAX_CONTINUE_TOKEN_CHARS), "resourceVersion", "continue"),
                                "metadata")
                        .with(
                                items(Integer.MAX_VALUE, kindRule.shape()).where((item, _) -> shouldKeep.test(item)),
                                "items"),
                UnaryOperator.identity());
    }

    /**
     * Returns the trimmer for watch events. It reports an object that should not be cached as deleted, as the API
     * server does with one that no longer matches a selector. A cache that does not have the object ignores that event.
     */
    private static ResponseTrimmer forWatch(KindRule kindRule) {
        return new ResponseTrimmer(fields().with(scalar(64), "type").with(kindRule.shape(), "object"), event -> {
            boolean isChange =
                    Set.of("ADDED", "MODIFIED").contains(event.path("type").asText());
            return isChange && !kindRule.shouldCache().test(event.path("object"))
                    ? event.put("type", "DELETED")
                    : event;
        });
    }

    /** Consumes a chunk, and returns the trimmed documents that it completes, one per line. Usually there are none. */
    String read(CharSequence chunk) {
        scanner.read(chunk);
        String documents = pendingOutput.toString();
        pendingOutput.setLength(0);
        pendingOutput.trimToSize();
        return documents;
    }

    /** Consumes a chunk of UTF-8 bytes, and returns the trimmed documents that it completes, one per line. */
    String read(ByteBuffer chunk) {
        incompleteUtf8Bytes = ByteBuffer.allocate(incompleteUtf8Bytes.remaining() + chunk.remaining())
                .put(incompleteUtf8Bytes)
                .put(chunk)
                .flip();
        CharBuffer text = CharBuffer.allocate(incompleteUtf8Bytes.remaining());
        decoder.decode(incompleteUtf8Bytes, text, false);
        return read(text.flip().toString());
    }

    boolean hasIncompleteDocument() {
        return tree.hasIncompleteDocument();
    }
}
