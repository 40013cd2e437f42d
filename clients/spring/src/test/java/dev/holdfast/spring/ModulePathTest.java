package dev.holdfast.spring;

import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.partitioningBy;
import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.kit.CommandLine;
import dev.holdfast.kit.Jdk;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A program that requires only the starter can also read Holdfast's other modules, and those of Spring. */
class ModulePathTest {

    /** As with Maven, optional libraries such as Spring Integration stay on the class path. */
    private static final Pattern MODULES =
            Pattern.compile("(clients/(java|jdbc|spring)/target/(classes|[^/]*SNAPSHOT\\.jar)"
                    + "|/spring-(aop|beans|boot|boot-autoconfigure|context|core|expression)-\\d[^/]*)$");

    private static final String PROGRAM = """
            package app;

            import dev.holdfast.client.InMemoryLocks;
            import dev.holdfast.jdbc.FencedDataSource;
            import dev.holdfast.spring.*;
            import org.springframework.context.annotation.AnnotationConfigApplicationContext;

            public class Program {
                @Locked(key = "'one'")
                public void work() {
                    IO.println("locked beside " + FencedDataSource.class.getModule());
                }

                static void main() {
                    try (var context = new AnnotationConfigApplicationContext()) {
                        context.registerBean(InMemoryLocks.class, InMemoryLocks::new);
                        context.register(Program.class, HoldfastAutoConfiguration.class);
                        context.refresh();
                        context.getBean(Program.class).work();
                        IO.println(context.getBean("holdfastLockRegistry").getClass().getModule());
                    }
                }
            }
            """;

    @Test
    void programThatRequiresOnlyTheStarterCompilesAndRuns(@TempDir Path folder) throws Exception {
        Map<Boolean, String> paths = Stream.of(Jdk.classPath().split(File.pathSeparator, -1))
                .filter(entry -> !entry.matches(".*(test-classes|spring-boot-health.*)"))
                .collect(partitioningBy(MODULES.asPredicate(), joining(File.pathSeparator)));
        Path descriptor = folder.resolve("module-info.java");
        Files.writeString(descriptor, "open module app { requires holdfast.spring.boot.starter; }");
        Path program = Files.writeString(folder.resolve("Program.java"), PROGRAM);
        String classes = folder.resolve("classes").toString();

        int compiled = ToolProvider.getSystemJavaCompiler()
                .run(null, null, null, "-p", paths.get(true), "-d", classes, descriptor.toString(), program.toString());
        String output = CommandLine.java(
                        "-XX:-UsePerfData",
                        "-XX:TieredStopAtLevel=1",
                        "-Dholdfast.url=unused",
                        "-Dholdfast.lock=jobs",
                        "--add-modules=ALL-DEFAULT",
                        "--module-path=" + classes + File.pathSeparator + paths.get(true),
                        "--class-path=" + paths.get(false),
                        "--module=app/app.Program")
                .run()
                .output();

        assertThat(compiled).isZero();
        assertThat(output).contains("locked beside module holdfast.jdbc", "module holdfast.spring.boot.starter");
    }
}
