package dev.holdfast.operator;

import static com.tngtech.archunit.base.DescribedPredicate.describe;
import static com.tngtech.archunit.core.domain.JavaCall.Predicates.target;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.simpleName;
import static com.tngtech.archunit.core.domain.properties.HasOwner.Predicates.With.owner;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.fields;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.Architectures.layeredArchitecture;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;

import com.tngtech.archunit.core.domain.JavaCall;
import com.tngtech.archunit.core.domain.JavaCodeUnit;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;
import dev.holdfast.redlock.internal.redis.NodeResolver;
import dev.holdfast.redlock.redis.NodeSet;
import dev.holdfast.redlock.redis.NodeSetAdmin;

/** Which classes may depend on which. */
@AnalyzeClasses(
        packages = "dev.holdfast.operator",
        importOptions = {ImportOption.DoNotIncludeTests.class})
class ArchitectureTest {

    @ArchTest
    static final ArchRule LAYERS = layeredArchitecture()
            .consideringOnlyDependenciesInLayers()
            .layer("process")
            .definedBy("dev.holdfast.operator", "dev.holdfast.operator.leader")
            .layer("webhook")
            .definedBy("..webhook..")
            .layer("lock")
            .definedBy("..operator.lock..")
            .layer("access")
            .definedBy("..operator.access..")
            .layer("nodeset")
            .definedBy("..nodeset..")
            .layer("certificates")
            .definedBy("..certificates..")
            .layer("api")
            .definedBy("dev.holdfast.operator.api..")
            .whereLayer("process")
            .mayNotBeAccessedByAnyLayer()
            .whereLayer("webhook")
            .mayOnlyBeAccessedByLayers("process")
            .whereLayer("lock")
            .mayOnlyBeAccessedByLayers("process", "webhook")
            .whereLayer("access")
            .mayOnlyBeAccessedByLayers("process")
            .whereLayer("nodeset")
            .mayOnlyBeAccessedByLayers("process", "webhook", "lock", "access")
            .whereLayer("certificates")
            .mayOnlyBeAccessedByLayers("process", "nodeset")
            .whereLayer("api")
            .mayNotAccessAnyLayer();

    @ArchTest
    static final ArchRule REFUSALS_OF_A_POD_ARE_IN_ONE_FILE = noClasses()
            .that()
            .doNotHaveSimpleName("Refusals")
            .should()
            .callConstructorWhere(target(owner(simpleName("Refusal"))));

    /** Trimming edits the trees that it reads. */
    @ArchTest
    static final ArchRule JSON_IS_WRITTEN_FROM_MAPS = noClasses()
            .that()
            .resideOutsideOfPackage("..trimming..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("com.fasterxml.jackson.databind.node..", "io.vertx.core.json..");

    @ArchTest
    static final ArchRule THE_OPERATOR_USES_NO_SIDECAR_CLASSES =
            noClasses().should().dependOnClassesThat().resideInAPackage("dev.holdfast.sidecar..");

    @ArchTest
    static final ArchRule ONLY_NODESET_AND_ACCESS_USE_REDIS = noClasses()
            .that()
            .resideOutsideOfPackages("..operator.nodeset..", "..operator.access")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("dev.holdfast.redlock..");

    /** A call without a resolver would not reach a Redis node while DNS is down. */
    @ArchTest
    static final ArchRule CALLS_TO_REDIS_PASS_THE_RESOLVER = noClasses()
            .that()
            .doNotHaveSimpleName("FakeNodes")
            .should()
            .callCodeUnitWhere(describe("the NodeResolver is left out", ArchitectureTest::omitsResolver));

    private static boolean omitsResolver(JavaCall<?> call) {
        if (call.getTargetOwner().isEquivalentTo(NodeSetAdmin.class)) {
            return true;
        }
        return call.getTargetOwner().getPackageName().startsWith("dev.holdfast.redlock.internal")
                && call.getTarget().getRawParameterTypes().stream().anyMatch(type -> type.isEquivalentTo(NodeSet.class))
                && call.getTarget()
                        .resolveMember()
                        .filter(ArchitectureTest::takesResolver)
                        .isEmpty()
                && call.getTargetOwner().getCodeUnits().stream()
                        .anyMatch(other -> other.getName().equals(call.getName()) && takesResolver(other));
    }

    private static boolean takesResolver(JavaCodeUnit unit) {
        return unit.getParameterTypes().stream()
                .anyMatch(type -> type.getName().contains(NodeResolver.class.getName()));
    }

    @ArchTest
    static final ArchRule ONLY_RECONCILERS_USE_THE_OPERATOR_SDK = noClasses()
            .that()
            .resideInAnyPackage("..webhook..", "..certificates..")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("io.javaoperatorsdk..");

    @ArchTest
    static final ArchRule MANIFESTS_CALL_NO_SERVER = noClasses()
            .that()
            .haveNameMatching(".*\\.(LockResources|NodeSetResources|NodeSetNames|NodeFiles|RedisConfiguration)")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("io.fabric8.kubernetes.client.dsl..", "io.javaoperatorsdk..", "io.vertx..");

    @ArchTest
    static final ArchRule ONLY_HTTP_CODE_USES_VERTX = noClasses()
            .that()
            .resideInAnyPackage("..operator.lock..", "..nodeset..", "..access..", "..certificates..")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("io.vertx..");

    @ArchTest
    static final ArchRule NO_CLASS_USES_INTERNALS_OF_VERTX =
            noClasses().should().dependOnClassesThat().resideInAnyPackage("io.vertx..impl..", "io.vertx..internal..");

    @ArchTest
    static final ArchRule ONLY_CERTIFICATES_USE_BOUNCY_CASTLE = noClasses()
            .that()
            .resideOutsideOfPackage("..certificates..")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("org.bouncycastle..");

    @ArchTest
    static final ArchRule NO_CYCLES =
            slices().matching("dev.holdfast.operator.(**)").should().beFreeOfCycles();

    @ArchTest
    static final ArchRule STATIC_FIELDS_ARE_FINAL =
            fields().that().areStatic().should().beFinal();
}
