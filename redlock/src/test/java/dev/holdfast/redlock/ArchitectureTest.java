package dev.holdfast.redlock;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.fields;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;

import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;
import com.tngtech.archunit.library.dependencies.SliceAssignment;
import com.tngtech.archunit.library.dependencies.SliceIdentifier;
import java.util.Set;

/** Restricts the dependencies of the engine and its packages. */
@AnalyzeClasses(packages = "dev.holdfast.redlock", importOptions = ImportOption.DoNotIncludeTests.class)
class ArchitectureTest {

    @ArchTest
    static final ArchRule ENGINE_DEPENDS_ON_JAVA_ONLY = classes()
            .that()
            .resideInAPackage("dev.holdfast.redlock")
            .should()
            .onlyDependOnClassesThat()
            .resideInAnyPackage("dev.holdfast.redlock", "java..", "org.jspecify.annotations..");

    @ArchTest
    static final ArchRule ELECTION_DEPENDS_ON_THE_ENGINE_ONLY = classes()
            .that()
            .resideInAPackage("..election..")
            .should()
            .onlyDependOnClassesThat()
            .resideInAnyPackage(
                    "dev.holdfast.redlock", "dev.holdfast.redlock.election", "java..", "org.jspecify.annotations..");

    @ArchTest
    static final ArchRule ONLY_THE_REDIS_PACKAGE_USES_JEDIS = noClasses()
            .that()
            .resideOutsideOfPackage("dev.holdfast.redlock.redis")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("redis.clients..");

    @ArchTest
    static final ArchRule ONLY_THE_ENVIRONMENT_READS_CLOCKS = noClasses()
            .that()
            .doNotHaveFullyQualifiedName("dev.holdfast.redlock.SystemEnvironment")
            .should()
            .callMethod(System.class, "nanoTime")
            .orShould()
            .callMethod(System.class, "currentTimeMillis")
            .orShould()
            .callMethod(java.time.Instant.class, "now");

    @ArchTest
    static final ArchRule STATIC_FIELDS_ARE_FINAL =
            fields().that().areStatic().should().beFinal();

    @ArchTest
    static final ArchRule FILES_OF_THE_ENGINE_HAVE_A_READING_ORDER =
            slices().assignedFrom(new Files()).should().beFreeOfCycles();

    /** One slice for each file of the engine. */
    private static final class Files implements SliceAssignment {

        /** Callers receive these three, and each names another one in its public methods. */
        private static final Set<String> RESULTS = Set.of("Acquisition", "Lease", "RedlockObserver");

        /** These need nothing of their files. They stay nested, because their names are released. */
        private static final Set<String> NESTED_BY_NAME_ONLY = Set.of(
                "Lease$Departure",
                "Lease$Renewal",
                "Acquisition$Holder",
                "Acquisition$NodeFault",
                "Contender$Listener");

        @Override
        public SliceIdentifier getIdentifierOf(JavaClass type) {
            if (!type.getPackageName().equals("dev.holdfast.redlock")) {
                return SliceIdentifier.ignore();
            }
            String name = type.getName().substring(type.getPackageName().length() + 1);
            String file = NESTED_BY_NAME_ONLY.stream()
                    .filter(nested -> (name + '$').startsWith(nested + '$'))
                    .findAny()
                    .orElse(name.replaceAll("\\$.*", ""));
            return SliceIdentifier.of(RESULTS.contains(file) ? "results" : file);
        }

        @Override
        public String getDescription() {
            return "files of the engine";
        }
    }
}
