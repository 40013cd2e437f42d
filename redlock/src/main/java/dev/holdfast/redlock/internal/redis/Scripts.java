package dev.holdfast.redlock.internal.redis;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.redlock.Lease.Departure;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Change;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Probe;
import dev.holdfast.redlock.internal.protocol.Members;
import dev.holdfast.redlock.internal.protocol.Request;
import dev.holdfast.redlock.internal.redis.Handshake.AdmissionMarker;
import dev.holdfast.redlock.redis.NodeSet;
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
public final class Scripts {

    private static final byte[] FLAG_TRUE = {'1'};
    private static final byte[] FLAG_FALSE = {'0'};
    private static final byte[] DIRTY_FLAG_UNCHANGED = {'-'};
    private static final String ZERO_PADDING = "0000000000000000";
    private static final long MAX_16_DIGIT_NUMBER = 9_999_999_999_999_999L;

    // The codes of the request kinds. The constants have the same names in lock.lua.
    private static final String ACQUIRE = "A";

    /**
     * The request code in {@code lock.lua} for an acquisition with extra arguments: the caller's id in the wait queue,
     * and its evidence that the holder's lease has expired. It is used if the caller has either.
     */
    private static final String ACQUIRE_AFTER_WAIT = "B";

    private static final String RENEW = "R";
    private static final String COMMIT = "C";

    /** The request code in {@code lock.lua} for a graceful release that names no successor. */
    private static final String RELEASE_IN_ORDER = "X";

    private static final String RELEASE = "Y";
    private static final String RELEASE_TO_SUCCESSOR = "Z";

    /**
     * The request code in {@code lock.lua} for a release with {@code keepFor}, after which no client can acquire the
     * lock for a while.
     */
    private static final String RELEASE_AND_REFUSE = "K";

    private static final String READ = "O";
    private static final String READ_AND_QUEUE = "P";
    private static final String LEAVE_QUEUE = "W";
    private static final String JOIN_ROSTER = "M";

    private final NodeSet set;
    private final byte[] nodeId;
    private final byte[] admissionMarkerKey;
    private final byte[] maxTokenKey;
    private final byte[] quarantineNonceKey;
    private final NodeKeys nodeKeys;

    public Scripts(NodeSet set, int node) {
        this.set = set;
        this.nodeKeys = NodeKeys.of(set);
        this.nodeId = NodeKeys.nodeId(set, node).getBytes(UTF_8);
        this.admissionMarkerKey = nodeKeys.admissionMarkerKey().getBytes(UTF_8);
        this.maxTokenKey = nodeKeys.maxTokenKey().getBytes(UTF_8);
        this.quarantineNonceKey = nodeKeys.quarantineNonceKey().getBytes(UTF_8);
    }

    /**
     * Loads the scripts into the node's script cache, so that they can be called by their SHA-1. Does nothing for a set
     * that uses functions, which are already loaded.
     */
    void load(NodeConnection connection) {
        if (set.external()) {
            connection.call(
                    new CommandArguments(Command.SCRIPT).add(Keyword.LOAD).add(ExternalNodeScript.SOURCE));
        } else if (!set.functions()) {
            for (Script script : Script.values()) {
                connection.bufferCommand(
                        new CommandArguments(Command.SCRIPT).add(Keyword.LOAD).add(script.source));
            }
            connection.awaitSuccessfulReplies(Script.values().length);
        }
    }

    /**
     * Starts the command that calls a script.
     *
     * @param sendSource whether to send the script's source instead of its SHA-1, for a node that has lost its script cache
     */
    private CommandArguments startScriptCall(Script script, boolean sendSource, int keys) {
        if (set.functions()) {
            return new CommandArguments(Command.FCALL)
                    .add(Functions.functionName(script))
                    .add(keys);
        }
        byte[] text = set.external() ? ExternalNodeScript.SOURCE : script.source;
        byte[] sha = set.external() ? ExternalNodeScript.SHA : script.sha;
        return new CommandArguments(sendSource ? Command.EVAL : Command.EVALSHA)
                .add(sendSource ? text : sha)
                .add(keys);
    }

    private CommandArguments appendScriptNameIfExternal(Script script, CommandArguments command) {
        return set.external() ? command.add(script.scriptName()) : command;
    }

    /**
     * Encodes a request about the Redis node itself rather than a lock: to read its status, or to allow it to vote
     * (admission and readmission).
     */
    public CommandArguments encodeStatusOrAdmissionRequest(Request request, boolean sendSource) {
        return switch (request) {
            case Request.Status(var nonce) ->
                appendScriptNameIfExternal(
                        Script.STATUS,
                        encodeStatusOrAdmissionRequest(Script.STATUS, sendSource)
                                .add(nonce));
            case Request.Readmit(var generation, var maxToken) ->
                appendScriptNameIfExternal(
                        Script.READMIT,
                        encodeStatusOrAdmissionRequest(Script.READMIT, sendSource)
                                .add(generation)
                                .add(maxToken));
            case Request.Admit admit -> appendScriptNameIfExternal(Script.ADMIT, encodeAdmission(admit, sendSource));
            case Request.OnLock _ -> throw new IllegalArgumentException("not on the node itself: " + request);
        };
    }

    private CommandArguments encodeAdmission(Request.Admit admit, boolean sendSource) {
        return encodeStatusOrAdmissionRequest(Script.ADMIT, sendSource)
                .add(admit.run())
                .add(admit.nonce())
                .add(formatToken(admit.tokenFloor()))
                .add(admit.longestLeaseMillis())
                // Whether the node is durable (keeps its data across restarts) is normally read from its admission
                // marker. A node that has lost that marker cannot report it, so also use the node set's setting.
                .add(admit.durable() || set.durable() ? FLAG_TRUE : FLAG_FALSE);
    }

    /** Encodes a probe of an external node. */
    CommandArguments encodeProbe(Probe probe, boolean sendSource) {
        return encodeStatusOrAdmissionRequest(Script.STATUS, sendSource)
                .add(probe.nonce())
                .add(String.join(",", probe.reached()))
                .add(probe.inUseMillis())
                .add(probe.signature())
                .add(String.join(",", probe.clusters()))
                .add("look");
    }

    /** Encodes a request to an external (user-run) Redis node to change which servers belong to the node set. */
    CommandArguments encodeMembershipChange(Change change, boolean sendSource) {
        return switch (change) {
            case Change.Enter(var nodeIndex, var expected, var member) ->
                encodeStatusOrAdmissionRequest(Script.STATUS, sendSource)
                        .add(nodeIndex)
                        .add(toText(expected))
                        .add(toText(member))
                        .add("enter");
            case Change.Admit(var admit, var expected, var inherited) ->
                encodeAdmission(admit, sendSource)
                        .add(toText(expected))
                        .add(toText(inherited))
                        .add("admit");
            case Change.Expel(var generation) ->
                encodeStatusOrAdmissionRequest(Script.STATUS, sendSource)
                        .add(generation)
                        .add("expel");
        };
    }

    private static String toText(Members members) {
        return members.places().stream().map(Scripts::toText).collect(Collectors.joining(","));
    }

    private static String toText(Members.Member member) {
        return member.epoch() + "." + member.generation();
    }

    private CommandArguments encodeStatusOrAdmissionRequest(Script script, boolean sendSource) {
        return startScriptCall(script, sendSource, 3)
                .add(admissionMarkerKey)
                .add(maxTokenKey)
                .add(quarantineNonceKey)
                .add(nodeId);
    }

    /**
     * Whether requests that need no more memory, such as renewals, still work on a Redis node that is out of memory.
     * That requires Redis functions instead of plain scripts. See {@link #toRequestThatNeedsNoMemory(Request)}.
     */
    boolean supportsOutOfMemoryNodes() {
        return set.functions();
    }

    /**
     * Returns a version of the request that a Redis node can execute while it is out of memory, such as a release
     * without its successor. Returns empty if there is none, as for an acquisition.
     */
    static Optional<Request> toRequestThatNeedsNoMemory(Request request) {
        return switch (request) {
            case Request.Renew _, Request.Commit _, Request.Keep _ -> Optional.of(request);
            case Request.Release release -> Optional.of(release.withoutSuccessor());
            case Request.Observe observe -> Optional.of(new Request.Observe(observe.lock(), "", 0));
            case Request.Acquire _,
                    Request.Withdraw _,
                    Request.Register _,
                    Request.Status _,
                    Request.Readmit _,
                    Request.Admit _ -> Optional.empty();
        };
    }

    /**
     * Encodes a batch of lock requests as one command.
     *
     * @param memoryMode the memory mode. With {@code FULL}, all requests must come from {@link #toRequestThatNeedsNoMemory(Request)}
     */
    CommandArguments encodeLockRequests(
            List<Request.OnLock> requests,
            AdmissionMarker marker,
            boolean sendSource,
            Functions.MemoryMode memoryMode) {
        int keys = 2;
        for (Request.OnLock request : requests) {
            keys += usesWaitQueue(request) ? 2 : 1;
        }
        CommandArguments command = memoryMode != Functions.MemoryMode.NORMAL
                ? new CommandArguments(Command.FCALL)
                        .add(Functions.lockFunctionName(memoryMode))
                        .add(keys)
                : startScriptCall(Script.LOCK, sendSource, keys);
        command.add(marker.isForQuarantine() ? quarantineNonceKey : admissionMarkerKey)
                .add(maxTokenKey);
        for (Request.OnLock request : requests) {
            command.add(nodeKeys.entryKey(request.lock()));
            if (usesWaitQueue(request)) {
                command.add(nodeKeys.waitQueueKey(request.lock()));
            }
        }
        command.add(marker.text()).add(marker.minFencingToken());
        for (Request.OnLock request : requests) {
            appendArguments(request, command);
        }
        return appendScriptNameIfExternal(Script.LOCK, command);
    }

    private static boolean usesWaitQueue(Request.OnLock request) {
        return switch (request) {
            case Request.Acquire acquire -> hasWaiterIdOrExpiryEvidence(acquire);
            case Request.Observe observe -> !observe.waiter().isEmpty();
            case Request.Withdraw _, Request.Register _ -> true;
            case Request.Release release -> !release.successor().isEmpty();
            case Request.Renew _, Request.Commit _, Request.Keep _ -> false;
        };
    }

    private static boolean hasWaiterIdOrExpiryEvidence(Request.Acquire acquire) {
        return !acquire.waiter().isEmpty() || !acquire.evidence().attempt().isEmpty();
    }

    private static void appendArguments(Request.OnLock request, CommandArguments command) {
        switch (request) {
            case Request.Acquire acquire -> {
                boolean plain = !hasWaiterIdOrExpiryEvidence(acquire);
                command.add(plain ? ACQUIRE : ACQUIRE_AFTER_WAIT)
                        .add(buildProposedLockEntry(acquire))
                        .add(acquire.keepMillis());
                if (!plain) {
                    appendExpiryEvidence(command, acquire.evidence()).add(acquire.waiter());
                }
            }
            case Request.Renew renew ->
                appendExpiryEvidence(
                        command.add(RENEW)
                                .add(renew.attempt())
                                .add(renew.sequenceNumber())
                                .add(renew.leaseMillis())
                                .add(renew.keepMillis())
                                .add(formatToken(renew.token())),
                        renew.evidence());
            case Request.Commit commit ->
                command.add(COMMIT)
                        .add(commit.attempt())
                        .add(commit.sequenceNumber())
                        .add(commit.leaseMillis())
                        .add(commit.keepMillis())
                        .add(formatToken(commit.token()));
            case Request.Release release -> {
                boolean named = !release.successor().isEmpty();
                if (release.departure() == Departure.IN_ORDER && !named) {
                    command.add(RELEASE_IN_ORDER)
                            .add(release.attempt() + ' ')
                            .add(release.keepMillis())
                            .add(formatToken(release.token()));
                } else {
                    command.add(named ? RELEASE_TO_SUCCESSOR : RELEASE)
                            .add(release.attempt())
                            .add(release.keepMillis())
                            .add(formatToken(release.token()))
                            .add(dirtyFlag(release.departure()));
                }
                if (named) {
                    command.add(release.sequenceNumber())
                            .add(release.successor())
                            .add(release.reserveMillis());
                }
            }
            case Request.Keep keep ->
                command.add(RELEASE_AND_REFUSE)
                        .add(keep.attempt())
                        .add(keep.until())
                        .add(keep.millis())
                        .add(formatToken(keep.token()));
            case Request.Observe observe -> {
                if (observe.waiter().isEmpty()) {
                    command.add(READ).add("-");
                } else {
                    command.add(READ_AND_QUEUE).add(observe.waiter()).add(observe.waiterMillis());
                }
            }
            case Request.Register register ->
                command.add(JOIN_ROSTER).add(register.entry()).add(register.millis());
            case Request.Withdraw withdraw -> command.add(LEAVE_QUEUE).add(withdraw.waiter());
        }
    }

    /**
     * Encodes how a holder gave up its lease as the dirty flag of the lock's entry: 0 for a graceful release, and 1 if
     * the next holder must wait for {@code lockDelay}. A dash leaves the stored flag unchanged.
     */
    private static byte[] dirtyFlag(Departure departure) {
        return switch (departure) {
            case IN_ORDER -> FLAG_FALSE;
            case VANISHED -> FLAG_TRUE;
            case UNREPORTED -> DIRTY_FLAG_UNCHANGED;
        };
    }

    /**
     * Builds the lock entry for an acquisition. The Redis node stores it unchanged in the common case: the proposed
     * fencing token is large enough, and the last holder released the lock gracefully.
     */
    private static String buildProposedLockEntry(Request.Acquire acquire) {
        return formatToken(acquire.proposedToken())
                + ' '
                + acquire.attempt()
                + ' '
                + acquire.sequenceNumber()
                + ' '
                + acquire.leaseMillis()
                + " 0 "
                + acquire.attempt();
    }

    private static CommandArguments appendExpiryEvidence(CommandArguments command, Request.ExpiryEvidence witness) {
        return command.add(witness.attempt()).add(witness.sequenceNumber()).add(witness.millis());
    }

    /**
     * Formats a fencing token with 16 digits, because the scripts compare tokens as text. A larger number is capped at
     * the largest one with 16 digits, which the scripts refuse as a proposal, like every number from 2^52 on.
     */
    public static String formatToken(long number) {
        String digits = Long.toString(Math.min(number, MAX_16_DIGIT_NUMBER));
        return ZERO_PADDING.substring(digits.length()) + digits;
    }

    static byte[] sha1Hex(byte[] text) {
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
    public enum Script {
        LOCK,
        STATUS,
        READMIT,
        ADMIT;

        final byte[] source = readScript(scriptName() + ".lua");
        private final byte[] sha = sha1Hex(source);

        String scriptName() {
            return name().toLowerCase(Locale.ROOT);
        }

        /**
         * Returns the source of all scripts, each wrapped in a local Lua function, for a larger script that calls them.
         */
        static String asLocalFunctions() {
            StringBuilder all = new StringBuilder();
            for (Script script : values()) {
                all.append("local function ").append(script.scriptName()).append("(KEYS, ARGV)\n");
                all.append(new String(script.source, UTF_8)).append("\nend\n");
            }
            return all.toString();
        }
    }

    /**
     * The one Lua script that is run on external (user-run) Redis nodes. It is {@code external.lua} with every
     * {@link Script} embedded as a local function. The last argument of a call selects the operation.
     */
    private static final class ExternalNodeScript {
        static final byte[] SOURCE =
                (Script.asLocalFunctions() + new String(readScript("external.lua"), UTF_8)).getBytes(UTF_8);
        static final byte[] SHA = sha1Hex(SOURCE);
    }

    /**
     * Loads a script from the jar, and strips its indentation and comment lines, because the scripts of all versions
     * must fit into one Kubernetes Secret. Line numbers are preserved, because Redis reports them in errors.
     */
    public static byte[] readScript(String name) {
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
