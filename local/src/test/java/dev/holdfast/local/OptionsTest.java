package dev.holdfast.local;

import static dev.holdfast.local.Options.Command.LOCAL;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.holdfast.local.LauncherException.UsageException;
import java.nio.file.Path;
import java.util.List;
import java.util.OptionalInt;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class OptionsTest {
    @Test
    void localHasDefaults() throws UsageException {
        assertThat(parse("local"))
                .isEqualTo(new Options(
                        LOCAL, List.of(), 3, OptionalInt.empty(), OptionalInt.of(4040), Ports.LOOPBACK, null));
    }

    @Test
    void localAcceptsSeveralFiles() throws UsageException {
        assertThat(parse("local -f a.yaml -f b.yaml --pods 5 --nodes 7 --port 5000 --redis-server /r"))
                .isEqualTo(new Options(
                        LOCAL,
                        List.of(Path.of("a.yaml"), Path.of("b.yaml")),
                        5,
                        OptionalInt.of(7),
                        OptionalInt.of(5000),
                        Ports.LOOPBACK,
                        "/r"));
    }

    @Test
    void optionsMayBeWrittenAsForKubectl() throws UsageException {
        assertThat(parse("local --filename=a=b.yaml -f=- --pods=5 --listen=LocalHost --port 5000\r"))
                .isEqualTo(parse("local -f a=b.yaml -f - --pods 5 --port 5000"));
        assertThat(parse("local -f a=b.yaml").files()).containsExactly(Path.of("a=b.yaml"));
        assertThat(parse("local --listen 0.0.0.0").listenAddress().isAnyLocalAddress())
                .isTrue();
    }

    @Test
    void emptyVariableNamesNoRedisServer() throws UsageException {
        assertThat(Options.parse(List.of("demo"), "").redisServerPath()).isNull();
    }

    @Test
    void optionOverridesTheRedisServerOfTheEnvironment() throws UsageException {
        assertThat(Options.parse(List.of("demo"), "/env").redisServerPath()).isEqualTo("/env");
        assertThat(Options.parse(List.of("demo", "--redis-server", "/option"), "/env")
                        .redisServerPath())
                .isEqualTo("/option");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "dmo | unknown command \"dmo\"; known: demo, local",
                "demo --pods 3 | unknown option \"--pods\" of demo; known: --redis-server",
                "local --pod 3 | unknown option \"--pod\" of local; known: -f, --pods, --nodes, --port, --listen, --redis-server",
                "local --pods | option --pods needs a value",
                "local --pods= | option --pods needs a value",
                "local -f a.yaml b.yaml | \"b.yaml\" is not an option; write -f before each file",
                "local --listen 4040 | --listen is \"4040\"; write an IP address without a port, such as 172.17.0.1 or 0.0.0.0",
                "local --listen 0.0.0.0:80 | --listen is \"0.0.0.0:80\"; write an IP address without a port, such as"
                        + " 172.17.0.1 or 0.0.0.0",
                "local --pods 0 | --pods is \"0\"; write a number from 1 to 20",
                "local --pods many | --pods is \"many\"; write a number from 1 to 20",
                "local --nodes 4 | --nodes is 4; write 1, 3, 5, 7 or 9",
                "local --port 80 | --port is \"80\"; write a number from 1024 to 65000",
            })
    void explainsAWrongOptionInOneLine(String line, String complaint) {
        assertThatThrownBy(() -> parse(line)).isInstanceOf(UsageException.class).hasMessage(complaint);
    }

    private static Options parse(String line) throws UsageException {
        return Options.parse(List.of(line.split(" ")), null);
    }
}
