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
 * The scripts as functions of Redis 7 and Valkey. Each version is a separate library. Libraries are never removed,
 * because a pod keeps its sidecar for months, and calls the functions of that sidecar's version.
 *
 * @hidden
 */
public final class Functions {

    // Version 10 of the format of Redis' own dump.rdb. The file contains only the libraries.
    private static final byte[] BEGIN = "REDIS0010".getBytes(US_ASCII);
    private static final int LIBRARY = 0xF5;
    private static final int LENGTH_OF_32_BITS = 0x80;
    private static final int END = 0xFF;
    private static final int NO_CHECKSUM = 0;

    private static final String NAMED = "#!lua name=";
    private static final String TEXT = Script.asLocalFunctions() + new String(Scripts.resource("functions.lua"), UTF_8);
    private static final String VERSION = new String(Scripts.sha(TEXT.getBytes(UTF_8)), US_ASCII).substring(0, 8);

    /** This version's library. */
    static final String CURRENT = NAMED + "holdfast_" + VERSION + "\n" + TEXT.replace("VERSION", VERSION);

    private Functions() {}

    /**
     * A {@code dump.rdb} with this version's functions and those of the given file. A node without an append-only file
     * loads them from its {@code dir} when it starts.
     *
     * @param present what this method returned before, also in another version; empty if there is no file yet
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

    /** The libraries in a file that {@link #file} returned. */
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

    /** Loads only libraries that a node lacks. A full node refuses each load, and an append-only file grows by it. */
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

    /** This version's function for a script. */
    static String of(Script script) {
        return "holdfast_" + script.title() + '_' + VERSION;
    }

    /** This version's function for requests on locks. */
    static String onLocks(Memory memory) {
        return memory == Memory.FREE
                ? of(Script.LOCK)
                : "holdfast_" + memory.name().toLowerCase(Locale.ROOT) + '_' + VERSION;
    }

    /** The memory that a call may use. After each refusal, it is sent again with the next one. */
    enum Memory {
        FREE,
        RESERVE,
        FULL
    }
}
