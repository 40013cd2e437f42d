package dev.holdfast.redlock.internal.redis;

import static dev.holdfast.redlock.internal.AsyncAcquire.acquireAsync;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.redlock.Acquisition;
import dev.holdfast.redlock.Lease;
import dev.holdfast.redlock.Lock;
import dev.holdfast.redlock.Redlock;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSetAdmin;
import java.io.File;
import java.io.IOException;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassModel;
import java.lang.classfile.constantpool.ClassEntry;
import java.lang.classfile.constantpool.MemberRefEntry;
import java.lang.classfile.constantpool.PoolEntry;
import java.net.URI;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Spring Boot's parent replaces our Jedis by its own version. The pom copies those that it chooses. */
@Timeout(120)
class JedisVersionsTest {

    private static final Path CLASSES = Path.of("target/classes");

    static List<Path> versions() throws IOException {
        try (Stream<Path> jars = Files.list(Path.of("target/jedis"))) {
            return jars.sorted().toList();
        }
    }

    /** Java links lazily, so a program would show only what is missing on its own path. */
    @ParameterizedTest
    @MethodSource("versions")
    void hasEachMemberThatTheLibraryUses(Path jedis) throws IOException {
        Set<String> missing = new TreeSet<>();
        try (FileSystem jar = FileSystems.newFileSystem(jedis);
                Stream<Path> files = Files.walk(CLASSES.resolve("dev/holdfast/redlock"))) {
            for (Path file :
                    files.filter(path -> path.toString().endsWith(".class")).toList()) {
                for (PoolEntry entry : ClassFile.of().parse(file).constantPool()) {
                    if (entry instanceof MemberRefEntry member
                            && member.owner().asInternalName().matches("redis/clients/.*|.*/NodeConnection")
                            && !has(jar, member.owner(), member)) {
                        missing.add(member.owner().asInternalName() + "." + member.name() + member.type());
                    }
                }
            }
        }

        assertThat(missing).isEmpty();
    }

    private static boolean has(FileSystem jar, ClassEntry type, MemberRefEntry member) throws IOException {
        String name = type.asInternalName() + ".class";
        Path file = name.startsWith("java/")
                ? FileSystems.getFileSystem(URI.create("jrt:/")).getPath("/modules/java.base", name)
                : name.startsWith("dev/") ? CLASSES.resolve(name) : jar.getPath(name);
        if (!Files.exists(file)) {
            return false;
        }
        ClassModel model = ClassFile.of().parse(file);
        String wanted = member.name().stringValue() + member.type();
        if (Stream.concat(
                        model.methods().stream()
                                .map(method -> method.methodName().stringValue() + method.methodType()),
                        model.fields().stream().map(field -> field.fieldName().stringValue() + field.fieldType()))
                .anyMatch(wanted::equals)) {
            return true;
        }
        List<ClassEntry> parents = new ArrayList<>(model.interfaces());
        model.superclass().ifPresent(parents::add);
        for (ClassEntry parent : parents) {
            if (!wanted.startsWith("<init>") && has(jar, parent, member)) {
                return true;
            }
        }
        return false;
    }

    @ParameterizedTest
    @MethodSource("versions")
    @Tag("thorough")
    void locksWork(Path jedis) throws Exception {
        String classPath = Stream.of(System.getProperty("java.class.path").split(File.pathSeparator))
                .map(entry -> entry.matches(".*jedis-[0-9.]+jar") ? jedis.toString() : entry)
                .collect(Collectors.joining(File.pathSeparator));
        assertThat(classPath).contains(jedis.toString());

        try (RedisProcess server = RedisProcess.startAny()) {
            CommandLine.java(
                            "-XX:TieredStopAtLevel=1",
                            "-cp",
                            classPath,
                            Program.class.getName(),
                            server.endpoint().toString())
                    .output();
        }
    }

    static final class Program {

        private Program() {}

        private static Lease acquired(CompletableFuture<Acquisition> result) {
            return ((Acquisition.Acquired) result.join()).lease();
        }

        static void main(String[] arguments) throws Exception {
            NodeSet nodes = NodeSet.of("parcels", arguments[0]);
            NodeSetAdmin.create(nodes);
            Lock lock = Lock.key("parcel", Duration.ofSeconds(10));
            try (Redlock one = nodes.open("one");
                    Redlock other = nodes.open("other")) {
                Lease first = acquired(acquireAsync(one, lock, Duration.ofSeconds(30)));
                CompletableFuture<Acquisition> waiting = acquireAsync(other, lock, Duration.ofSeconds(30));
                first.release();
                assertThat(acquired(waiting).fencingToken()).isGreaterThan(first.fencingToken());
            }
        }
    }
}
