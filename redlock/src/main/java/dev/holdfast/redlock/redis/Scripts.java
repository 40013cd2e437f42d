package dev.holdfast.redlock.redis;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.redlock.ExternalNode.Change;
import dev.holdfast.redlock.ExternalNode.Look;
import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.Members;
import dev.holdfast.redlock.Request;
import dev.holdfast.redlock.redis.Handshake.Marker;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Collectors;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Protocol.Command;
import redis.clients.jedis.Protocol.Keyword;

/**
 * Encodes requests as Redis commands that call the Lua scripts on one node, with {@code EVALSHA}, or with {@code FCALL}
 * if they are loaded as functions.
 */
final class Scripts {

    private static final byte[] ONE = {'1'};
    private static final byte[] ZERO = {'0'};
    private static final byte[] DASH = {'-'};
    private static final String ZEROS = "0000000000000000";
    private static final long LARGEST = 9_999_999_999_999_999L;

    // The codes of the request kinds. The constants have the same names in lock.lua.
    private static final String ACQUIRE = "A";
    private static final String ACQUIRE_AFTER_WAIT = "B";
    private static final String RENEW = "R";
    private static final String COMMIT = "C";
    private static final String RELEASE_IN_ORDER = "X";
    private static final String RELEASE = "Y";
    private static final String RELEASE_TO_SUCCESSOR = "Z";
    private static final String RELEASE_AND_REFUSE = "K";
    private static final String READ = "O";
    private static final String READ_AND_QUEUE = "P";
    private static final String LEAVE_QUEUE = "W";
    private static final String JOIN_ROSTER = "M";

    private final NodeSet set;
    private final byte[] id;
    private final byte[] node;
    private final byte[] max;
    private final byte[] watch;
    private final NodeKeys layout;

    Scripts(NodeSet set, int node) {
        this.set = set;
        this.layout = set.keys();
        this.id = set.id(node).getBytes(UTF_8);
        this.node = layout.marker().getBytes(UTF_8);
        this.max = layout.max().getBytes(UTF_8);
        this.watch = layout.watch().getBytes(UTF_8);
    }

    /**
     * Loads the scripts into the node's script cache, so that they can be called by their SHA-1. Does nothing for a set
     * that uses functions, which are already loaded.
     */
    void load(NodeConnection connection) {
        if (set.external()) {
            connection.call(
                    new CommandArguments(Command.SCRIPT).add(Keyword.LOAD).add(External.TEXT));
        } else if (!set.functions()) {
            for (Script script : Script.values()) {
                connection.write(
                        new CommandArguments(Command.SCRIPT).add(Keyword.LOAD).add(script.text));
            }
            connection.expect(Script.values().length);
        }
    }

    /**
     * Starts the command that calls a script.
     *
     * @param whole whether to send the script's source instead of its SHA-1, for a node that has lost its script cache
     */
    private CommandArguments call(Script script, boolean whole, int keys) {
        if (set.functions()) {
            return new CommandArguments(Command.FCALL).add(Functions.of(script)).add(keys);
        }
        byte[] text = set.external() ? External.TEXT : script.text;
        byte[] sha = set.external() ? External.SHA : script.sha;
        return new CommandArguments(whole ? Command.EVAL : Command.EVALSHA)
                .add(whole ? text : sha)
                .add(keys);
    }

    private CommandArguments step(Script script, CommandArguments command) {
        return set.external() ? command.add(script.title()) : command;
    }

    /** Encodes a request about the node itself: a status request, an admission or a readmission. */
    CommandArguments onNode(Request request, boolean whole) {
        return switch (request) {
            case Request.Status(var nonce) ->
                step(Script.STATUS, onNode(Script.STATUS, whole).add(nonce));
            case Request.Readmit(var generation, var most) ->
                step(
                        Script.READMIT,
                        onNode(Script.READMIT, whole).add(generation).add(most));
            case Request.Admit admit -> step(Script.ADMIT, admit(admit, whole));
            case Request.OnLock _ -> throw new IllegalArgumentException("not on the node itself: " + request);
        };
    }

    private CommandArguments admit(Request.Admit admit, boolean whole) {
        return onNode(Script.ADMIT, whole)
                .add(admit.run())
                .add(admit.nonce())
                .add(digits(admit.floor()))
                .add(admit.longestLeaseMillis())
                // A node that has lost its marker cannot report that it is durable, so also use the set's setting.
                .add(admit.durable() || set.durable() ? ONE : ZERO);
    }

    /** Encodes a probe of an external node. */
    CommandArguments look(Look look, boolean whole) {
        return onNode(Script.STATUS, whole)
                .add(look.nonce())
                .add(String.join(",", look.reached()))
                .add(look.inUseMillis())
                .add(look.signature())
                .add(String.join(",", look.clusters()))
                .add("look");
    }

    /** Encodes a membership change on an external node. */
    CommandArguments change(Change change, boolean whole) {
        return switch (change) {
            case Change.Enter(var place, var expected, var member) ->
                onNode(Script.STATUS, whole)
                        .add(place)
                        .add(text(expected))
                        .add(text(member))
                        .add("enter");
            case Change.Admit(var admit, var expected, var inherited) ->
                admit(admit, whole).add(text(expected)).add(text(inherited)).add("admit");
            case Change.Expel(var generation) ->
                onNode(Script.STATUS, whole).add(generation).add("expel");
        };
    }

    private static String text(Members members) {
        return members.places().stream().map(Scripts::text).collect(Collectors.joining(","));
    }

    private static String text(Members.Member member) {
        return member.turn() + "." + member.generation();
    }

    private CommandArguments onNode(Script script, boolean whole) {
        return call(script, whole, 3).add(node).add(max).add(watch).add(id);
    }

    /**
     * Whether a node that is out of memory still executes the requests that {@link #onFullNode(Request)} returns. Only
     * functions can run on such a node.
     */
    boolean serveFullNodes() {
        return set.functions();
    }

    /**
     * Reduces a request to the form that a node can execute while it is out of memory. Returns empty if the request may
     * need memory.
     */
    static Optional<Request> onFullNode(Request request) {
        return switch (request) {
            case Request.Renew _, Request.Commit _, Request.Keep _ -> Optional.of(request);
            case Request.Release release -> Optional.of(release.withoutSuccessor());
            case Request.Observe observe -> Optional.of(new Request.Observe(observe.lock(), "", 0));
            case Request.Acquire _,
                    Request.Withdraw _,
                    Request.Enlist _,
                    Request.Status _,
                    Request.Readmit _,
                    Request.Admit _ -> Optional.empty();
        };
    }

    /**
     * Encodes a batch of lock requests as one command.
     *
     * @param memory the memory mode. With {@code FULL}, all requests must come from {@link #onFullNode(Request)}
     */
    CommandArguments onLocks(List<Request.OnLock> requests, Marker marker, boolean whole, Functions.Memory memory) {
        int keys = 2;
        for (Request.OnLock request : requests) {
            keys += concernsWaiters(request) ? 2 : 1;
        }
        CommandArguments command = memory != Functions.Memory.FREE
                ? new CommandArguments(Command.FCALL)
                        .add(Functions.onLocks(memory))
                        .add(keys)
                : call(Script.LOCK, whole, keys);
        command.add(marker.isOfLoss() ? watch : node).add(max);
        for (Request.OnLock request : requests) {
            command.add(layout.entry(request.lock()));
            if (concernsWaiters(request)) {
                command.add(layout.waiters(request.lock()));
            }
        }
        command.add(marker.text()).add(marker.floor());
        for (Request.OnLock request : requests) {
            arguments(request, command);
        }
        return step(Script.LOCK, command);
    }

    private static boolean concernsWaiters(Request.OnLock request) {
        return switch (request) {
            case Request.Acquire acquire -> isOfWaiterOrWitness(acquire);
            case Request.Observe observe -> !observe.waiter().isEmpty();
            case Request.Withdraw _, Request.Enlist _ -> true;
            case Request.Release release -> !release.successor().isEmpty();
            case Request.Renew _, Request.Commit _, Request.Keep _ -> false;
        };
    }

    private static boolean isOfWaiterOrWitness(Request.Acquire acquire) {
        return !acquire.waiter().isEmpty() || !acquire.witness().attempt().isEmpty();
    }

    private static void arguments(Request.OnLock request, CommandArguments command) {
        switch (request) {
            case Request.Acquire acquire -> {
                boolean plain = !isOfWaiterOrWitness(acquire);
                command.add(plain ? ACQUIRE : ACQUIRE_AFTER_WAIT)
                        .add(entry(acquire))
                        .add(acquire.keepMillis());
                if (!plain) {
                    witness(command, acquire.witness()).add(acquire.waiter());
                }
            }
            case Request.Renew renew ->
                witness(
                        command.add(RENEW)
                                .add(renew.attempt())
                                .add(renew.operation())
                                .add(renew.leaseMillis())
                                .add(renew.keepMillis())
                                .add(digits(renew.token())),
                        renew.witness());
            case Request.Commit commit ->
                command.add(COMMIT)
                        .add(commit.attempt())
                        .add(commit.operation())
                        .add(commit.leaseMillis())
                        .add(commit.keepMillis())
                        .add(digits(commit.token()));
            case Request.Release release -> {
                boolean named = !release.successor().isEmpty();
                if (release.departure() == Departure.IN_ORDER && !named) {
                    command.add(RELEASE_IN_ORDER)
                            .add(release.attempt() + ' ')
                            .add(release.keepMillis())
                            .add(digits(release.token()));
                } else {
                    command.add(named ? RELEASE_TO_SUCCESSOR : RELEASE)
                            .add(release.attempt())
                            .add(release.keepMillis())
                            .add(digits(release.token()))
                            .add(mark(release.departure()));
                }
                if (named) {
                    command.add(release.operation()).add(release.successor()).add(release.reserveMillis());
                }
            }
            case Request.Keep keep ->
                command.add(RELEASE_AND_REFUSE)
                        .add(keep.attempt())
                        .add(keep.until())
                        .add(keep.millis())
                        .add(digits(keep.token()));
            case Request.Observe observe -> {
                if (observe.waiter().isEmpty()) {
                    command.add(READ).add("-");
                } else {
                    command.add(READ_AND_QUEUE).add(observe.waiter()).add(observe.waiterMillis());
                }
            }
            case Request.Enlist enlist ->
                command.add(JOIN_ROSTER).add(enlist.entry()).add(enlist.millis());
            case Request.Withdraw withdraw -> command.add(LEAVE_QUEUE).add(withdraw.waiter());
        }
    }

    /**
     * Encodes a departure as the entry's dirty flag, which says whether the last holder vanished. A dash keeps the
     * current flag.
     */
    private static byte[] mark(Departure departure) {
        return switch (departure) {
            case IN_ORDER -> ZERO;
            case VANISHED -> ONE;
            case UNREPORTED -> DASH;
        };
    }

    /**
     * Builds the entry that the node stores for an acquisition, provided that the proposed token is large enough and
     * that the last holder released the lock gracefully.
     */
    private static String entry(Request.Acquire acquire) {
        return digits(acquire.hint())
                + ' '
                + acquire.attempt()
                + ' '
                + acquire.operation()
                + ' '
                + acquire.leaseMillis()
                + " 0 "
                + acquire.attempt();
    }

    private static CommandArguments witness(CommandArguments command, Request.Witness witness) {
        return command.add(witness.attempt()).add(witness.operation()).add(witness.millis());
    }

    /**
     * Formats a fencing token with 16 digits, because the scripts compare tokens as text. A larger number is capped at
     * the largest one with 16 digits, which the scripts refuse as a proposal, like every number from 2^52 on.
     */
    static String digits(long number) {
        String digits = Long.toString(Math.min(number, LARGEST));
        return ZEROS.substring(digits.length()) + digits;
    }

    static byte[] sha(byte[] text) {
        try {
            byte[] digest = MessageDigest.getInstance("SHA-1").digest(text);
            return HexFormat.of().formatHex(digest).getBytes(US_ASCII);
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java platform has SHA-1", e);
        }
    }

    /**
     * The engine's Lua scripts. Each constant's name, in lower case, is also its file name. The byte arrays are passed
     * only to Jedis, which does not modify them.
     */
    @SuppressWarnings("ImmutableEnumChecker")
    enum Script {
        LOCK,
        STATUS,
        READMIT,
        ADMIT;

        final byte[] text = resource(title() + ".lua");
        private final byte[] sha = sha(text);

        String title() {
            return name().toLowerCase(Locale.ROOT);
        }

        /**
         * Returns the source of all scripts, each wrapped in a local Lua function, for a larger script that calls them.
         */
        static String asLocalFunctions() {
            StringBuilder all = new StringBuilder();
            for (Script script : values()) {
                all.append("local function ").append(script.title()).append("(KEYS, ARGV)\n");
                all.append(new String(script.text, UTF_8)).append("\nend\n");
            }
            return all.toString();
        }
    }

    /**
     * The single script for external nodes, which contains all other scripts. Its last argument names the step to run.
     */
    private static final class External {
        static final byte[] TEXT =
                (Script.asLocalFunctions() + new String(resource("external.lua"), UTF_8)).getBytes(UTF_8);
        static final byte[] SHA = sha(TEXT);
    }

    /**
     * Loads a script from the jar, and strips its indentation and comment lines, because one Secret has to hold the
     * scripts of all versions. Line numbers are preserved, because Redis reports them in errors.
     */
    static byte[] resource(String name) {
        try (InputStream in = Scripts.class.getResourceAsStream("lua/" + name)) {
            if (in == null) {
                throw new IllegalStateException("missing from the jar: " + name);
            }
            return new String(in.readAllBytes(), UTF_8)
                    .replaceAll("(?m)^ *(--.*)?", "")
                    .getBytes(UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
