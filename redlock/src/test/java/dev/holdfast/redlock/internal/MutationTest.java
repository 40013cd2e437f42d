package dev.holdfast.redlock.internal;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.redlock.internal.protocol.SafetyRules;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Tests the simulation itself. It breaks one rule at a time. Some schedule must then violate an invariant that it keeps
 * with all rules. Otherwise the rule is superfluous, or the simulation misses its violation.
 */
@Tag("thorough")
class MutationTest {

    private static final int MOST_SCHEDULES = Integer.getInteger("mutation.schedules", 300);
    /** The harm of a broken rule is only printed, and its search takes ten times as long as the search for the violation. */
    private static final int MOST_FOR_HARM = Integer.getInteger("mutation.schedules", SampleSize.of(10, 300));

    private static final int THREADS = 2;

    /** The schedule that revealed a broken rule. */
    private record Finding(Mutant mutant, String by, String violation, String harm) {
        boolean isFound() {
            return !violation.isEmpty();
        }
    }

    @Test
    void simulationDetectsEveryBrokenRule() throws InterruptedException, ExecutionException {
        List<Finding> findings = new ArrayList<>();
        try (ExecutorService executor = Executors.newFixedThreadPool(THREADS)) {
            List<Future<Finding>> searches = new ArrayList<>();
            for (Mutant mutant : Mutant.all()) {
                searches.add(executor.submit(() -> search(mutant)));
            }
            for (Future<Finding> search : searches) {
                findings.add(search.get());
            }
        }
        StringBuilder table =
                new StringBuilder("| rule | found by | violation | harm to applications |\n|---|---|---|---|\n");
        findings.forEach(finding -> table.append("| %s | %s | %s | %s |%n"
                .formatted(finding.mutant.rule(), finding.by, finding.violation, finding.harm)));
        System.out.println(Invariant.legend() + "\n" + table);
        assertThat(findings)
                .filteredOn(finding -> !finding.isFound())
                .extracting(finding -> finding.mutant.rule())
                .as("rules that can be broken unnoticed")
                .isEmpty();
    }

    private static Finding search(Mutant mutant) {
        if (TargetedSchedules.has(mutant.rule())) {
            return targeted(mutant);
        }
        int schedules = 0;
        for (long seed = 1; schedules < MOST_SCHEDULES; seed++) {
            Settings settings = mutant.settings(seed);
            if (mutant.isLikelyRevealedBy(settings)) {
                schedules++;
                Simulation broken =
                        new Simulation(settings, mutant.client(), mutant.node().apply(settings));
                String violation = violation(broken);
                // The rules for external nodes must each prevent two holders, and not only a long wait.
                if (mutant.mistake().isPresent() ? violation.startsWith("I1:") : !violation.isEmpty()) {
                    assertThat(violation(Simulation.of(mutant.settings(seed))))
                            .as("seed %d with all rules", seed)
                            .isEmpty();
                    return new Finding(
                            mutant,
                            at(schedules, seed),
                            violation,
                            settings.isMisconfigured() ? "the same" : harm(mutant));
                }
            }
        }
        return new Finding(mutant, "nothing in " + schedules + " schedules", "", "");
    }

    private static String at(int schedules, long seed) {
        return "random schedule " + schedules + " (seed " + seed + ")";
    }

    /** What the broken rule does to applications, apart from violations on nodes and of validities. */
    private static String harm(Mutant mutant) {
        int schedules = 0;
        for (long seed = 1; schedules < MOST_FOR_HARM; seed++) {
            Settings settings = mutant.settings(seed);
            if (mutant.isLikelyRevealedBy(settings)) {
                schedules++;
                Simulation broken =
                        new Simulation(settings, mutant.client(), mutant.node().apply(settings));
                broken.checksOnlyOutcomes = true;
                String violation = violation(broken);
                if (!violation.isEmpty()) {
                    return violation + ", " + at(schedules, seed);
                }
            }
        }
        return "none in " + schedules + " schedules";
    }

    private static Finding targeted(Mutant mutant) {
        Settings settings = Settings.of(1);
        String unbroken = TargetedSchedules.run(mutant.rule(), SafetyRules.DEFAULT, NodeRules.DEFAULT);
        assertThat(unbroken).as("%s, with all rules", mutant.rule()).isNull();
        NodeRules nodeRules = mutant.node().apply(settings);
        String broken = TargetedSchedules.run(mutant.rule(), mutant.client().apply(settings), nodeRules);
        return new Finding(mutant, "targeted schedule", broken == null ? "" : broken, "the same");
    }

    private static String violation(Simulation simulation) {
        try {
            simulation.run();
            return "";
        } catch (Violation violation) {
            return violation.shortMessage();
        }
    }

    /** A new rule in {@link SafetyRules} also needs a mutant that breaks it. */
    @Test
    void everyRuleOfClientsHasAMutant() {
        List<String> rules = Arrays.stream(SafetyRules.class.getDeclaredMethods())
                .filter(method -> !method.isSynthetic())
                .map(Method::getName)
                .distinct()
                .toList();
        List<String> broken = new ArrayList<>();
        for (Mutant mutant : Mutant.all()) {
            for (var method : mutant.client().apply(Settings.of(1)).getClass().getDeclaredMethods()) {
                broken.add(method.getName());
            }
        }
        assertThat(broken).containsAll(rules);
    }

    @Test
    void everyRuleOfNodesHasAMutant() {
        List<String> rules = Arrays.stream(NodeRules.class.getDeclaredMethods())
                .filter(method -> !method.isSynthetic())
                .map(Method::getName)
                .distinct()
                .toList();
        List<String> broken = new ArrayList<>(List.of("keepMillis", "inUseMillis"));
        for (Mutant mutant : Mutant.all()) {
            for (var method : mutant.node().apply(Settings.of(1)).getClass().getDeclaredMethods()) {
                broken.add(method.getName());
            }
        }
        assertThat(broken).containsAll(rules);
    }
}
