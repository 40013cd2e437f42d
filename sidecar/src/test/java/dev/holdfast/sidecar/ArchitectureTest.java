package dev.holdfast.sidecar;

import static com.tngtech.archunit.base.DescribedPredicate.not;
import static com.tngtech.archunit.core.domain.JavaAccess.Predicates.target;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.equivalentTo;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.type;
import static com.tngtech.archunit.core.domain.properties.HasName.Predicates.name;
import static com.tngtech.archunit.core.domain.properties.HasOwner.Predicates.With.owner;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.fields;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.Architectures.layeredArchitecture;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;

import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;
import dev.holdfast.contract.Start;
import dev.holdfast.logging.VisibleText;
import dev.holdfast.redlock.internal.election.InternalElection;
import dev.holdfast.sidecar.config.SidecarConfig;
import dev.holdfast.sidecar.pod.StartPolicy;

/** Restricts the dependencies between packages. */
@AnalyzeClasses(
        packages = {"dev.holdfast.sidecar", "dev.holdfast.connections"},
        importOptions = ImportOption.DoNotIncludeTests.class)
class ArchitectureTest {

    @ArchTest
    static final ArchRule LAYERS = layeredArchitecture()
            .consideringOnlyDependenciesInLayers()
            .layer("main")
            .definedBy("dev.holdfast.sidecar")
            .layer("http")
            .definedBy("..http..")
            .layer("kubernetes")
            .definedBy("..kubernetes..")
            .layer("metrics")
            .definedBy("..metrics..")
            .layer("config")
            .definedBy("..config..")
            .layer("mutex")
            .definedBy("..mutex..")
            .layer("workers")
            .definedBy("..workers..")
            .layer("pod")
            .definedBy("..pod..")
            .layer("state")
            .definedBy("..state..")
            .whereLayer("pod")
            .mayOnlyBeAccessedByLayers("main")
            .whereLayer("state")
            .mayOnlyBeAccessedByLayers("main")
            .whereLayer("workers")
            .mayOnlyBeAccessedByLayers("main", "http", "pod", "state")
            .whereLayer("main")
            .mayNotBeAccessedByAnyLayer()
            .whereLayer("http")
            .mayOnlyBeAccessedByLayers("main")
            .whereLayer("kubernetes")
            .mayOnlyBeAccessedByLayers("main", "pod")
            .whereLayer("metrics")
            .mayOnlyBeAccessedByLayers("main")
            .whereLayer("config")
            .mayOnlyBeAccessedByLayers("main", "http", "kubernetes", "state")
            .whereLayer("mutex")
            .mayOnlyBeAccessedByLayers("main", "http", "metrics", "state");

    @ArchTest
    static final ArchRule ONLY_MAIN_AND_CONFIG_USE_REDIS = noClasses()
            .that()
            .resideOutsideOfPackages("dev.holdfast.sidecar", "..config..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("dev.holdfast.redlock..redis", "dev.holdfast.redlock..admin", "redis.clients..");

    @ArchTest
    static final ArchRule TRANSPORT_KNOWS_NO_LOCK = noClasses()
            .that()
            .resideInAPackage("..http.server")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("..http.locks", "..workers..", "..election..", "..shards..");

    @ArchTest
    static final ArchRule ONLY_METRICS_USE_PROMETHEUS = noClasses()
            .that()
            .resideOutsideOfPackage("..metrics..")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("io.prometheus..");

    @ArchTest
    static final ArchRule NO_CODE_DEPENDS_ON_THE_LOG_PROVIDER = noClasses()
            .should()
            .dependOnClassesThat(resideInAPackage("dev.holdfast.logging..").and(not(equivalentTo(VisibleText.class))));

    @ArchTest
    static final ArchRule RULES_AND_METRICS_DO_NOT_USE_VERTX = noClasses()
            .that()
            .resideInAnyPackage("..mutex..", "..workers..", "..pod..", "..state..", "..metrics..")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("io.vertx..");

    @ArchTest
    static final ArchRule CONFIG_USES_ONLY_THE_JSON_OF_VERTX = noClasses()
            .that()
            .resideInAPackage("..config..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("io.vertx.core.http..", "io.vertx.ext..");

    /** These may break with any upgrade of Vert.x. */
    @ArchTest
    static final ArchRule ONE_CLASS_USES_INTERNALS_OF_VERTX = noClasses()
            .that()
            .doNotHaveFullyQualifiedName("dev.holdfast.connections.NettyChannels")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("io.vertx..impl..", "io.vertx..internal..");

    /** A second one would overwrite it. */
    @ArchTest
    static final ArchRule ONE_CLASS_SETS_THE_PRIORITY = noClasses()
            .that()
            .doNotBelongToAnyOf(Priority.class)
            .should()
            .accessTargetWhere(target(owner(type(InternalElection.class))).and(target(name("setPriority"))));

    /** All other code asks the policy what to do, and not how the pod starts. */
    @ArchTest
    static final ArchRule ONE_CLASS_CHOOSES_HOW_THE_POD_STARTS = noClasses()
            .that()
            .doNotBelongToAnyOf(StartPolicy.class, SidecarConfig.class)
            .should()
            .accessTargetWhere(target(owner(type(Start.class))));

    @ArchTest
    static final ArchRule NO_CYCLES =
            slices().matching("dev.holdfast.sidecar.(**)").should().beFreeOfCycles();

    @ArchTest
    static final ArchRule NO_CODE_READS_SYSTEM_CLOCKS = noClasses()
            .that()
            .resideInAPackage("dev.holdfast.sidecar..")
            .should()
            .callMethod(System.class, "nanoTime")
            .orShould()
            .callMethod(System.class, "currentTimeMillis")
            .orShould()
            .callMethod(java.time.Instant.class, "now");

    @ArchTest
    static final ArchRule EVENT_LOOPS_NEVER_BLOCK = noClasses()
            .that()
            .resideInAnyPackage("..http..", "..kubernetes..", "..connections..")
            .should()
            .callMethod(Thread.class, "sleep", long.class)
            .orShould()
            .callMethod(java.util.concurrent.CompletableFuture.class, "join")
            .orShould()
            .callMethod(java.util.concurrent.CompletableFuture.class, "get");

    @ArchTest
    static final ArchRule STATIC_FIELDS_ARE_FINAL =
            fields().that().areStatic().should().beFinal();
}
