package dev.holdfast.e2e;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import javax.xml.parsers.DocumentBuilderFactory;
import javax.xml.parsers.ParserConfigurationException;
import org.w3c.dom.Element;
import org.w3c.dom.NodeList;
import org.xml.sax.SAXException;

/** Prints, at the end of a build, why the tests of all modules were skipped. Surefire only counts them. */
final class SkippedSummary {

    private SkippedSummary() {}

    /** Takes the project's folder and the time at which the build began. */
    public static void main(String[] arguments) throws Exception {
        System.out.print(of(Path.of(arguments[0]), Instant.parse(arguments[1])));
    }

    /** Ignores the reports of earlier builds. The result is empty if no test was skipped. */
    static String of(Path root, Instant since) throws IOException, ParserConfigurationException, SAXException {
        var parser = DocumentBuilderFactory.newDefaultInstance().newDocumentBuilder();
        Map<String, Integer> counts = new TreeMap<>();
        for (Path report : Project.files(root, "TEST-.*\\.xml")) {
            // A report with a test's whole output is large, and most have no skipped test.
            if (report.toFile().lastModified() >= since.toEpochMilli()
                    && Project.read(report).contains("<skipped")) {
                NodeList skipped = parser.parse(report.toFile()).getElementsByTagName("skipped");
                for (int i = 0; i < skipped.getLength(); i++) {
                    counts.merge(reason((Element) skipped.item(i)), 1, Integer::sum);
                }
            }
        }
        if (counts.isEmpty()) {
            return "";
        }
        return counts.entrySet().stream()
                .map(entry -> "%5d  %s\n".formatted(entry.getValue(), entry.getKey()))
                .collect(Collectors.joining(
                        "",
                        "Tests were skipped:\n",
                        "As root on Debian or Ubuntu, .ci/run installs all programs and runs these tests too.\n"));
    }

    /** A condition leaves a message, and a failed assumption leaves a stack trace. */
    private static String reason(Element skipped) {
        String text = skipped.hasAttribute("message") ? skipped.getAttribute("message") : skipped.getTextContent();
        return text.replaceFirst("^[\\w.]+Exception:\\s*", "")
                .replaceFirst("^Assumption failed: |.* ==> ", "")
                .replaceFirst("^assumption was not met due to: \\[(.*)] *", "$1")
                .lines()
                .findFirst()
                .orElse("no reason was given");
    }
}
