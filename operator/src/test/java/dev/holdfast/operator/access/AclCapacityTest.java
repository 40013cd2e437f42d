package dev.holdfast.operator.access;

import static org.assertj.core.api.Assertions.assertThat;

import dev.holdfast.operator.nodeset.redis.NodeFiles;
import dev.holdfast.redlock.internal.admin.NodeUser;
import dev.holdfast.redlock.internal.admin.NodeUser.Rights;
import dev.holdfast.redlock.internal.redis.Functions;
import java.util.Base64;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AclCapacityTest {

    private static final byte[] FUNCTIONS = Functions.file(new byte[0]);

    /** The documented limit is about 2,300. */
    @ParameterizedTest
    @CsvSource({"20, 2300", "63, 2100"})
    void allNamespacesThatFitCanChangeTheirPasswordsAtOnce(int lengthOfNames, int atLeast) {
        List<String> namespaces = IntStream.range(0, 3000)
                .mapToObj(Integer::toString)
                .map(number -> "n".repeat(lengthOfNames - number.length()) + number)
                .toList();

        List<String> fitting = AclCapacity.namespacesThatFit(files(List.of(), 1), namespaces);

        assertThat(fitting).hasSizeBetween(atLeast, atLeast + 100);
        assertThat(NodeUser.file(files(fitting, 2).allUsers()).length() + 3 * FUNCTIONS.length)
                .as("the Secret after two upgrades")
                .isLessThan(1 << 20);
        List<String> last = List.of(namespaces.getLast());
        assertThat(AclCapacity.namespacesThatFit(files(fitting, 1), last)).isEmpty();
        assertThat(AclCapacity.namespacesThatFit(files(fitting.subList(1, fitting.size()), 1), last))
                .isEqualTo(last);
    }

    private static NodeFiles files(List<String> namespaces, int passwords) {
        List<NodeUser> users = namespaces.stream()
                .map(namespace -> new NodeUser(
                        "ns:" + namespace,
                        Rights.FUNCTIONS,
                        UUID.randomUUID().toString(),
                        Collections.nCopies(passwords, NodeUser.hash(namespace))))
                .toList();
        return new NodeFiles("password", users, Base64.getEncoder().encodeToString(FUNCTIONS), Optional.empty());
    }
}
