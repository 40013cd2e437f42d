package dev.holdfast.sidecar.http.server;

import dev.holdfast.sidecar.mutex.BadRequestException;
import io.vertx.core.http.HttpServerRequest;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The request headers with which a worker identifies itself. Unlike query parameters and body fields, they are the
 * same for every route.
 *
 * @param fencingTokens the fencing tokens of the terms under which the worker is still working
 */
public record WorkerHeaders(String id, Set<Long> fencingTokens) {

    private static final String WORKER_HEADER = "Holdfast-Worker";
    private static final String TOKENS_HEADER = "Holdfast-Tokens";
    private static final Pattern ID_PATTERN = Pattern.compile("[\\w-]{1,64}");
    private static final Pattern TOKEN_PATTERN = Pattern.compile("\\d{1,16}");

    /**
     * The maximum number of fencing tokens in one request. It allows two per shard: one for the current term, and one
     * for work that is still running from an earlier term.
     */
    private static final int MAX_TOKENS = 128;

    /**
     * Parses the worker headers. Returns empty if the request has no worker id.
     *
     * @throws BadRequestException if a header is invalid; the message says what to send
     */
    static Optional<WorkerHeaders> of(HttpServerRequest request) {
        return Optional.ofNullable(request.getHeader(WORKER_HEADER))
                .map(id -> parse(id, String.join(",", request.headers().getAll(TOKENS_HEADER))));
    }

    static WorkerHeaders parse(String id, String tokens) {
        checkId(WORKER_HEADER, id);
        Stream<String> each = tokens.isBlank() ? Stream.empty() : Stream.of(tokens.split(",", MAX_TOKENS));
        return new WorkerHeaders(id, each.map(WorkerHeaders::parseToken).collect(Collectors.toUnmodifiableSet()));
    }

    /**
     * Validates a worker or process id, and returns it. Otherwise throws a {@link BadRequestException} whose message
     * begins with {@code name}.
     */
    public static String checkId(String name, String id) {
        if (!ID_PATTERN.matcher(id).matches()) {
            throw new BadRequestException(
                    name + " is invalid; send a random id of 1 to 64 letters, digits, hyphens and underscores");
        }
        return id;
    }

    private static long parseToken(String text) {
        if (!TOKEN_PATTERN.matcher(text.strip()).matches()) {
            throw new BadRequestException(
                    TOKENS_HEADER + " is invalid; send up to " + MAX_TOKENS + " fencing tokens, separated by commas");
        }
        return Long.parseLong(text.strip());
    }
}
