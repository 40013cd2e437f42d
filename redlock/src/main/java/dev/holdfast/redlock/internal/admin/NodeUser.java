package dev.holdfast.redlock.internal.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.redlock.internal.redis.Functions;
import dev.holdfast.redlock.internal.redis.NodeKeys;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Collection;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * An ACL user on the Redis nodes.
 *
 * @param uid the uid of the node set whose keys and channels the user may access; empty for {@link Rights#EVERYTHING}
 * @param passwordHashes the results of {@link #hash}. There are two during a password rotation
 */
public record NodeUser(String name, Rights rights, String uid, List<String> passwordHashes) {

    /**
     * The permissions of a user.
     */
    public enum Rights {
        /** All commands on all keys. This is for the operator's own user. */
        EVERYTHING(""),
        /** The user may use locks by calling the {@link Functions} that are loaded on the Redis nodes. */
        FUNCTIONS(" +fcall"),
        /** The user may use locks by sending Lua scripts. */
        SCRIPTS(" +eval +evalsha +script|load"),
        /** Like {@link #SCRIPTS}, and the user may also read the node's keys for {@link KeptKeys}. */
        SCRIPTS_AND_SCAN(" +eval +evalsha +script|load +scan +pttl");

        private final String scriptAclRules;

        Rights(String scriptAclRules) {
            this.scriptAclRules = scriptAclRules;
        }
    }

    /**
     * The ACL rules that allow the ordinary Redis commands that a lock client needs. Functions and scripts run with the
     * caller's permissions, so this includes the commands that they call.
     */
    private static final String COMMAND_ACL_RULES = " +info +client|setname +get +mget +set +del +pexpire +time"
            + " +publish +subscribe +unsubscribe +zadd +zrem +zrange +zremrangebyscore";

    /**
     * The ACL line that disables the login of the user {@code default}, but keeps its permissions. It needs them
     * because Redis replays the append-only file as this user, and would drop any command that the user may not run.
     */
    private static final String DISABLE_DEFAULT_USER_LINE = "user default off resetpass ~* &* +@all";

    private static final Pattern NAME_PATTERN = Pattern.compile("[A-Za-z0-9:._-]+");
    private static final Pattern SHA256_HEX_PATTERN = Pattern.compile("[0-9a-f]{64}");
    private static final Pattern PASSWORD_RULE_PATTERN = Pattern.compile(" #([0-9a-f]{64})");
    private static final Pattern KEY_RULE_PATTERN = Pattern.compile(" ~" + NodeKeys.KEY_GLOB_REGEX);

    public NodeUser {
        passwordHashes = List.copyOf(passwordHashes);
        if (!NAME_PATTERN.matcher(name).matches() || name.equals("default")) {
            throw new IllegalArgumentException("\"" + name + "\" cannot be the name of a user");
        }
        if (!passwordHashes.stream()
                .allMatch(hash -> SHA256_HEX_PATTERN.matcher(hash).matches())) {
            throw new IllegalArgumentException("the passwords of user " + name + " must be SHA-256 hashes");
        }
        if (uid.isEmpty() != (rights == Rights.EVERYTHING) || !uid.matches("[A-Za-z0-9._-]*")) {
            throw new IllegalArgumentException("user " + name + " cannot have the uid \"" + uid + "\"");
        }
    }

    /** Returns the SHA-256 hash of a password in hexadecimal, as Redis stores it. */
    public static String hash(String password) {
        try {
            return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(password.getBytes(UTF_8)));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java platform has SHA-256", e);
        }
    }

    /** Returns the contents of an {@code aclfile} with these users. No other user can log in. */
    public static String file(Collection<NodeUser> users) {
        return Stream.concat(
                        Stream.of(DISABLE_DEFAULT_USER_LINE),
                        users.stream().map(user -> "user " + user.name + " " + user.aclRules()))
                .collect(Collectors.joining("\n", "", "\n"));
    }

    /**
     * Parses the users of an {@code aclfile} that {@link #file} returned, in this or another version.
     *
     * @throws IllegalArgumentException if a line does not describe such a user
     */
    public static List<NodeUser> parse(String file) {
        return file.lines()
                .filter(line -> !line.isBlank() && !line.equals(DISABLE_DEFAULT_USER_LINE))
                .map(NodeUser::parseLine)
                .toList();
    }

    private static NodeUser parseLine(String line) {
        String[] words = line.split(" ", 3);
        Matcher keys = KEY_RULE_PATTERN.matcher(line);
        if (words.length < 3 || !words[0].equals("user")) {
            throw new IllegalArgumentException("not a user of Redis nodes: " + words[0]);
        }
        List<String> hashes = PASSWORD_RULE_PATTERN
                .matcher(line)
                .results()
                .map(password -> password.group(1))
                .toList();
        if (!keys.find()) {
            return new NodeUser(words[1], Rights.EVERYTHING, "", hashes);
        }
        Rights rights = Stream.of(Rights.FUNCTIONS, Rights.SCRIPTS_AND_SCAN)
                .filter(candidate -> line.contains(candidate.scriptAclRules))
                .findFirst()
                .orElse(Rights.SCRIPTS);
        return new NodeUser(words[1], rights, keys.group(1), hashes);
    }

    /** The rules for {@code ACL SETUSER}. They assume that the user is new or has been reset. */
    String aclRules() {
        String passwords = passwordHashes.stream().map(hash -> " #" + hash).collect(Collectors.joining());
        String keys = new NodeKeys(uid).allKeysGlob();
        return rights == Rights.EVERYTHING
                ? "on" + passwords + " ~* &* +@all"
                : "on" + passwords + " ~" + keys + " resetchannels &" + keys + " -@all" + rights.scriptAclRules
                        + COMMAND_ACL_RULES;
    }
}
