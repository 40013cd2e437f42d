package dev.holdfast.redlock;

import static com.tngtech.archunit.base.DescribedPredicate.describe;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideOutsideOfPackages;
import static com.tngtech.archunit.lang.conditions.ArchConditions.have;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.fields;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noCodeUnits;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;

import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.JavaCodeUnit;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;
import com.tngtech.archunit.library.dependencies.SliceAssignment;
import com.tngtech.archunit.library.dependencies.SliceIdentifier;
import java.util.List;

/** Restricts the dependencies of the engine and its packages. */
@AnalyzeClasses(packages = "dev.holdfast.redlock", importOptions = ImportOption.DoNotIncludeTests.class)
class ArchitectureTest {

    private static final String INTERNAL = "dev.holdfast.redlock.internal";

    /** From the bottom up, as in ARCHITECTURE.md. */
    private static final List<String> LAYERS = List.of(
            INTERNAL + ".protocol",
            INTERNAL + ".loop",
            INTERNAL + ".admission",
            INTERNAL + ".store",
            INTERNAL + ".lease",
            INTERNAL + ".acquire",
            INTERNAL,
            INTERNAL + ".election",
            INTERNAL + ".shards",
            INTERNAL + ".redis",
            INTERNAL + ".admin");

    @ArchTest
    static void internalPackagesDependOnlyOnLowerOnes(JavaClasses engine) {
        classes()
                .that()
                .resideInAPackage(INTERNAL + "..")
                .should()
                .resideInAnyPackage(LAYERS.toArray(String[]::new))
                .check(engine);
        for (int above = 1; above < LAYERS.size(); above++) {
            noClasses()
                    .that()
                    .resideInAPackage(LAYERS.get(above - 1))
                    .should()
                    .dependOnClassesThat()
                    .resideInAnyPackage(LAYERS.subList(above, LAYERS.size()).toArray(String[]::new))
                    .check(engine);
        }
    }

    @ArchTest
    static final ArchRule ROOT_PACKAGE_USES_NO_INTERNAL_CLASS = noClasses()
            .that()
            .resideInAPackage("dev.holdfast.redlock")
            .should()
            .dependOnClassesThat()
            .resideInAPackage(INTERNAL + "..");

    @ArchTest
    static final ArchRule REDIS_CODE_KNOWS_NO_ELECTION = noClasses()
            .that()
            .resideInAnyPackage("..redlock..redis", "..admin")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("..election", "..shards");

    /** The simulation can then run all other code. */
    @ArchTest
    static final ArchRule ONLY_REDIS_CODE_USES_REDIS_OR_LIBRARIES = classes()
            .that()
            .resideOutsideOfPackages("..redlock..redis", "..admin")
            .should()
            .onlyDependOnClassesThat(
                    resideInAnyPackage("dev.holdfast.redlock..", "java..", "org.jspecify.annotations..")
                            .and(resideOutsideOfPackages("..redlock..redis", "..admin")));

    @ArchTest
    static final ArchRule EXPORTED_SIGNATURES_HAVE_NO_INTERNAL_TYPE = noCodeUnits()
            .that()
            .arePublic()
            .and()
            .areDeclaredInClassesThat()
            .resideOutsideOfPackage(INTERNAL + "..")
            .should(have(describe(
                    "an internal type",
                    (JavaCodeUnit unit) ->
                            unit.getAllInvolvedRawTypes().stream().anyMatch(resideInAPackage(INTERNAL + "..")))));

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

    /** One slice for each internal file below the elections. */
    private static final class Files implements SliceAssignment {

        @Override
        public SliceIdentifier getIdentifierOf(JavaClass type) {
            return LAYERS.subList(0, LAYERS.indexOf(INTERNAL) + 1).contains(type.getPackageName())
                    ? SliceIdentifier.of(type.getName().replaceAll("\\$.*", ""))
                    : SliceIdentifier.ignore();
        }

        @Override
        public String getDescription() {
            return "files of the engine";
        }
    }
}
