package dev.holdfast.redlock.redis;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Makes the name of a Service absolute. For a relative name, glibc asks for each search domain and for the bare name, and
 * reports only one of their errors. So another zone could turn an outage of the cluster's DNS into "no such name", or the reverse.
 *
 * @param name such as cluster.local; empty if the search list is not that of a pod
 */
record ClusterDomain(Optional<String> name) {

    /** The kubelet writes these three domains in this order. */
    private static final Pattern SEARCH =
            Pattern.compile("\\s[^.\\s]+\\.svc\\.(\\S+?)\\.?\\s+svc\\.\\1\\.?\\s+\\1\\.?(\\s|$)");

    /** Blocks for a file. */
    static ClusterDomain ofThisPod() {
        // With its own hosts file, Java uses neither DNS nor the search list.
        if (System.getProperty("jdk.net.hosts.file") != null) {
            return parse("");
        }
        try {
            return parse(Files.readString(Path.of("/etc/resolv.conf"), StandardCharsets.ISO_8859_1));
        } catch (IOException _) {
            return parse("");
        }
    }

    static ClusterDomain parse(String resolvConf) {
        return new ClusterDomain(resolvConf
                .lines()
                .filter(line -> line.startsWith("search"))
                .reduce((_, last) -> last)
                .map(SEARCH::matcher)
                .filter(Matcher::find)
                .map(search -> search.group(1)));
    }

    /** Returns a host that does not end with ".svc" as it is. */
    String qualify(String host) {
        return name.filter(_ -> host.endsWith(".svc"))
                .map(it -> host + '.' + it + '.')
                .orElse(host);
    }
}
