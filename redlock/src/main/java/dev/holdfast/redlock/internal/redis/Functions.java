package dev.holdfast.redlock.internal.redis;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.holdfast.redlock.internal.redis.Scripts.Script;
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
 */
public final class Functions {

    // Constants of Redis' RDB file format (dump.rdb), version 10. The file that this class writes contains only
    // libraries.
    private static final byte[] RDB_HEADER = "REDIS0010".getBytes(US_ASCII);
    private static final int RDB_OPCODE_FUNCTION = 0xF5;
    private static final int RDB_32_BIT_LENGTH_PREFIX = 0x80;
    private static final int RDB_OPCODE_EOF = 0xFF;
    private static final int RDB_NO_CHECKSUM = 0;

    private static final String LIBRARY_HEADER_PREFIX = "#!lua name=";
    private static final String LIBRARY_TEMPLATE =
            Script.asLocalFunctions() + new String(Scripts.readScript("functions.lua"), UTF_8);
    private static final String VERSION_HASH =
            new String(Scripts.sha1Hex(LIBRARY_TEMPLATE.getBytes(UTF_8)), US_ASCII).substring(0, 8);

    /** The source code of this version's function library. */
    public static final String CURRENT_LIBRARY_SOURCE = LIBRARY_HEADER_PREFIX + "holdfast_" + VERSION_HASH + "\n"
            + LIBRARY_TEMPLATE.replace("VERSION", VERSION_HASH);

    private Functions() {}

    /**
     * Returns the contents of a {@code dump.rdb} with this version's function library and those of the given file. A
     * Redis node without an append-only file loads them from its {@code dir} at startup.
     *
     * @param present an earlier result of this method, possibly from another version; empty if there is no file yet
     * @throws IllegalArgumentException if {@code present} is any other file
     */
    public static byte[] file(byte[] present) {
        List<String> libraries = new ArrayList<>(parseLibraries(present));
        if (libraries.contains(CURRENT_LIBRARY_SOURCE)) {
            return present;
        }
        libraries.add(CURRENT_LIBRARY_SOURCE);
        return toRdbFile(libraries);
    }

    public static byte[] toRdbFile(List<String> libraries) {
        ByteArrayOutputStream file = new ByteArrayOutputStream();
        try (DataOutputStream out = new DataOutputStream(file)) {
            out.write(RDB_HEADER);
            for (String library : libraries) {
                byte[] text = library.getBytes(UTF_8);
                out.write(RDB_OPCODE_FUNCTION);
                out.write(RDB_32_BIT_LENGTH_PREFIX);
                out.writeInt(text.length);
                out.write(text);
            }
            out.write(RDB_OPCODE_EOF);
            out.writeLong(RDB_NO_CHECKSUM);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return file.toByteArray();
    }

    /** Parses a file that {@link #file} returned, and returns the source code of its libraries. */
    public static List<String> parseLibraries(byte[] file) {
        List<String> libraries = new ArrayList<>();
        if (file.length == 0) {
            return libraries;
        }
        try {
            ByteBuffer in = ByteBuffer.wrap(file);
            byte[] begin = new byte[RDB_HEADER.length];
            in.get(begin);
            boolean ours = Arrays.equals(begin, RDB_HEADER);
            int next = Byte.toUnsignedInt(in.get());
            while (ours && next == RDB_OPCODE_FUNCTION) {
                ours = Byte.toUnsignedInt(in.get()) == RDB_32_BIT_LENGTH_PREFIX;
                int length = in.getInt();
                libraries.add(new String(file, in.position(), length, UTF_8));
                in.position(in.position() + length);
                next = Byte.toUnsignedInt(in.get());
            }
            if (ours && next == RDB_OPCODE_EOF) {
                return libraries;
            }
        } catch (BufferUnderflowException | IllegalArgumentException | IndexOutOfBoundsException _) {
            // The file is malformed. Fall through to the exception below.
        }
        throw new IllegalArgumentException("not a file of functions that Holdfast wrote");
    }

    /**
     * Loads those of the libraries that the Redis node does not have yet. The others are skipped, because a node that
     * is out of memory refuses every load, and each load grows the append-only file.
     */
    public static void loadMissingLibraries(NodeConnection connection, List<String> libraries) {
        for (String library : libraries) {
            String name = library.substring(LIBRARY_HEADER_PREFIX.length(), library.indexOf('\n'));
            connection.bufferCommand(new CommandArguments(Command.FUNCTION)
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
                connection.bufferCommand(new CommandArguments(Command.FUNCTION)
                        .add(Keyword.LOAD)
                        .add(Keyword.REPLACE)
                        .add(libraries.get(i)));
                missing++;
            }
        }
        connection.awaitSuccessfulReplies(missing);
    }

    /** The name of this version's function for the given script. */
    public static String functionName(Script script) {
        return "holdfast_" + script.scriptName() + '_' + VERSION_HASH;
    }

    /** The name of this version's function that handles lock requests in the given memory mode. */
    public static String lockFunctionName(MemoryMode memoryMode) {
        return memoryMode == MemoryMode.NORMAL
                ? functionName(Script.LOCK)
                : "holdfast_" + memoryMode.name().toLowerCase(Locale.ROOT) + '_' + VERSION_HASH;
    }

    /**
     * How a call deals with the memory limit of a Redis node. {@code NORMAL} stays below {@code maxmemory}.
     * {@code RESERVE} may exceed it by a tenth. {@code FULL} works on a full node, but only reads or updates existing
     * entries. After each out-of-memory error, the call is retried in the next mode. Do not rename {@code RESERVE} or
     * {@code FULL}, because they are part of the Redis function names.
     */
    public enum MemoryMode {
        NORMAL,
        RESERVE,
        FULL
    }
}
