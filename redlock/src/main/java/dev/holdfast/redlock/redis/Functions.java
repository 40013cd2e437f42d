package dev.holdfast.redlock.redis;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.redlock.redis.Scripts.Script;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import redis.clients.jedis.CommandArguments;
import redis.clients.jedis.Protocol.Command;
import redis.clients.jedis.Protocol.Keyword;

/**
 * Packages the Lua scripts as a function library for Redis 7 and Valkey. Each version of the scripts is a separate
 * library. Libraries are never removed, because a pod can keep its sidecar for months, and that sidecar calls the
 * functions of its own version.
 *
 * @hidden
 */
public final class Functions {

    // Constants of Redis' RDB file format (dump.rdb), version 10. The file that this class writes contains only
    // libraries.
    private static final byte[] BEGIN = "REDIS0010".getBytes(US_ASCII);
    private static final int LIBRARY = 0xF5;
    private static final int LENGTH_OF_32_BITS = 0x80;
    private static final int END = 0xFF;
    private static final int NO_CHECKSUM = 0;

    private static final String NAMED = "#!lua name=";
    private static final String TEXT = Script.asLocalFunctions() + new String(Scripts.resource("functions.lua"), UTF_8);
    private static final String VERSION = new String(Scripts.sha(TEXT.getBytes(UTF_8)), US_ASCII).substring(0, 8);

    /** The source code of this version's function library. */
    static final String CURRENT = NAMED + "holdfast_" + VERSION + "\n" + TEXT.replace("VERSION", VERSION);

    private Functions() {}

    /**
     * Returns the contents of a {@code dump.rdb} with this version's function library and those of the given file. A
     * Redis node without an append-only file loads them from its {@code dir} at startup.
     *
     * @param present an earlier result of this method, possibly from another version; empty if there is no file yet
     * @throws IllegalArgumentException if {@code present} is any other file
     */
    public static byte[] file(byte[] present) {
        List<String> libraries = new ArrayList<>(libraries(present));
        if (libraries.contains(CURRENT)) {
            return present;
        }
        libraries.add(CURRENT);
        return write(libraries);
    }

    static byte[] write(List<String> libraries) {
        ByteArrayOutputStream file = new ByteArrayOutputStream();
        try (DataOutputStream out = new DataOutputStream(file)) {
            out.write(BEGIN);
            for (String library : libraries) {
                byte[] text = library.getBytes(UTF_8);
                out.write(LIBRARY);
                out.write(LENGTH_OF_32_BITS);
                out.writeInt(text.length);
                out.write(text);
            }
            out.write(END);
            out.writeLong(NO_CHECKSUM);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return file.toByteArray();
    }

    /** Parses a file that {@link #file} returned, and returns the source code of its libraries. */
    static List<String> libraries(byte[] file) {
        List<String> libraries = new ArrayList<>();
        if (file.length == 0) {
            return libraries;
        }
        try {
            ByteBuffer in = ByteBuffer.wrap(file);
            byte[] begin = new byte[BEGIN.length];
            in.get(begin);
            boolean ours = Arrays.equals(begin, BEGIN);
            int next = Byte.toUnsignedInt(in.get());
            while (ours && next == LIBRARY) {
                ours = Byte.toUnsignedInt(in.get()) == LENGTH_OF_32_BITS;
                int length = in.getInt();
                libraries.add(new String(file, in.position(), length, UTF_8));
                in.position(in.position() + length);
                next = Byte.toUnsignedInt(in.get());
            }
            if (ours && next == END) {
                return libraries;
            }
        } catch (BufferUnderflowException | IllegalArgumentException | IndexOutOfBoundsException _) {
            // Reported below.
        }
        throw new IllegalArgumentException("not a file of functions that Holdfast wrote");
    }

    /**
     * Loads those of the libraries that the Redis node does not have yet. The others are skipped, because a node that
     * is out of memory refuses every load, and each load grows the append-only file.
     */
    static void load(NodeConnection connection, List<String> libraries) {
        for (String library : libraries) {
            String name = library.substring(NAMED.length(), library.indexOf('\n'));
            connection.write(new CommandArguments(Command.FUNCTION)
                    .add(Keyword.LIST)
                    .add("LIBRARYNAME")
                    .add(name));
        }
        List<Object> found = connection.getMany(libraries.size());
        int missing = 0;
        for (int i = 0; i < libraries.size(); i++) {
            if (found.get(i) instanceof RuntimeException refused) {
                throw refused;
            }
            if (found.get(i) instanceof List<?> present && present.isEmpty()) {
                connection.write(new CommandArguments(Command.FUNCTION)
                        .add(Keyword.LOAD)
                        .add(Keyword.REPLACE)
                        .add(libraries.get(i)));
                missing++;
            }
        }
        connection.expect(missing);
    }

    /** The name of this version's function for the given script. */
    static String of(Script script) {
        return "holdfast_" + script.title() + '_' + VERSION;
    }

    /** The name of this version's function that handles lock requests in the given memory mode. */
    static String onLocks(Memory memory) {
        return memory == Memory.FREE
                ? of(Script.LOCK)
                : "holdfast_" + memory.name().toLowerCase(Locale.ROOT) + '_' + VERSION;
    }

    /**
     * How much memory a call may use on a Redis node: the memory below {@code maxmemory}, a reserve above it, or almost
     * none on a full node. After each out-of-memory error, the call is retried in the next mode. The names of the last
     * two are part of function names.
     */
    enum Memory {
        FREE,
        RESERVE,
        FULL
    }
}
