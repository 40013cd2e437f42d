package dev.holdfast.redlock.internal.redis;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The DNS domain of the Kubernetes cluster, used to turn the name of a Service into a fully qualified name. That makes
 * lookup errors reliable. For a relative name, glibc tries each search domain and the bare name, but reports only one
 * of their errors. An error from another DNS zone could then make an outage of the cluster's DNS look like "no such
 * name", or the reverse.
 *
 * @param name the domain, such as cluster.local; empty if the DNS search list is not that of a pod
 */
record ClusterDomain(Optional<String> name) {

    /**
     * Matches the three search domains that the kubelet writes into resolv.conf, in their order. Its first group is the
     * cluster domain.
     */
    private static final Pattern SEARCH_DOMAINS_PATTERN =
            Pattern.compile("\\s[^.\\s]+\\.svc\\.(\\S+?)\\.?\\s+svc\\.\\1\\.?\\s+\\1\\.?(\\s|$)");

    /** Reads the cluster domain from {@code /etc/resolv.conf}. Blocks on file I/O. */
    static ClusterDomain ofThisPod() {
        // With a custom hosts file, Java uses neither DNS nor the search list.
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
                .map(SEARCH_DOMAINS_PATTERN::matcher)
                .filter(Matcher::find)
                .map(search -> search.group(1)));
    }

    /**
     * Appends the cluster domain and a final dot to a host that ends with ".svc". Returns the host unchanged if it has
     * another ending or the domain is unknown.
     */
    String qualify(String host) {
        return name.filter(_ -> host.endsWith(".svc"))
                .map(it -> host + '.' + it + '.')
                .orElse(host);
    }
}
