package dev.holdfast.operator.nodeset.placement;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.crds.RedisNodeSetSpec.Scheduling;
import io.fabric8.kubernetes.api.model.Node;
import io.fabric8.kubernetes.api.model.PersistentVolumeSpec;
import io.fabric8.kubernetes.client.utils.Serialization;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SchedulingPredicatesTest {

    private static Node machine(String labels, String spec, String ready) {
        return Serialization.unmarshal("""
                metadata: {name: b, labels: {%s}}
                spec: {%s}
                status: {conditions: [{type: Ready, status: "%s"}]}
                """.formatted(labels, spec, ready), Node.class);
    }

    @Test
    void onlyAReadyAndSchedulableMachineWithLinuxTakesPods() {
        assertThat(SchedulingPredicates.isSchedulable(machine("", "", "True"), List.of()))
                .isTrue();
        assertThat(List.of(
                        machine("", "", "Unknown"),
                        machine("", "unschedulable: true", "True"),
                        machine("kubernetes.io/os: windows", "", "True")))
                .noneMatch(machine -> SchedulingPredicates.isSchedulable(machine, List.of()));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "NoSchedule       | ''                                               | false",
                "PreferNoSchedule | ''                                               | false",
                "NoSchedule       | {operator: Exists}                               | true",
                "NoSchedule       | {key: dedicated, operator: Exists}               | true",
                "NoSchedule       | {key: other, operator: Exists}                   | false",
                "NoSchedule       | {key: dedicated, value: locks}                   | true",
                "NoSchedule       | {key: dedicated, value: gpu}                     | false",
                "NoSchedule       | {key: dedicated, value: locks, effect: NoExecute} | false",
                "NoExecute        | {key: dedicated, value: locks, effect: NoExecute} | true",
            })
    void aTaintNeedsAToleration(String effect, String toleration, boolean takes) {
        Node tainted = machine("", "taints: [{key: dedicated, value: locks, effect: " + effect + "}]", "True");
        Scheduling scheduling = Serialization.unmarshal("tolerations: [" + toleration + "]", Scheduling.class);

        assertThat(SchedulingPredicates.isSchedulable(tainted, scheduling.tolerations()))
                .isEqualTo(takes);
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "{matchExpressions: [{key: zone, operator: In, values: [west, east]}]}                 | true",
                "{matchExpressions: [{key: zone, operator: In, values: [west]}]}                       | false",
                "{matchExpressions: [{key: zone, operator: NotIn, values: [east]}]}                    | false",
                "{matchExpressions: [{key: rack, operator: NotIn, values: [one]}]}                     | true",
                "{matchExpressions: [{key: zone, operator: Exists}, {key: rack, operator: Exists}]}    | false",
                "{matchExpressions: [{key: rack, operator: DoesNotExist}]}                             | true",
                "{matchFields: [{key: metadata.name, operator: In, values: [a]}]}                      | false",
                "{}, {matchFields: [{key: metadata.name, operator: In, values: [b]}]}                  | true",
                "{}                                                                                    | false",
            })
    void aVolumeIsReachedWhereOneOfItsTermsMatches(String terms, boolean reaches) {
        PersistentVolumeSpec volume = Serialization.unmarshal(
                "nodeAffinity: {required: {nodeSelectorTerms: [" + terms + "]}}", PersistentVolumeSpec.class);

        assertThat(SchedulingPredicates.canMount(machine("zone: east", "", "True"), volume))
                .isEqualTo(reaches);
    }
}
