package dev.holdfast.operator.certificates;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.PrivateKey;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves a webhook certificate that another program, such as cert-manager, issues and renews, and that the kubelet
 * mounts. If the mounted certificate is unusable, the webhook keeps the last good one. Thread-safe.
 */
public final class MountedCertificate extends ServingCertificate {

    private static final Logger log = LoggerFactory.getLogger(MountedCertificate.class);

    private static final Duration PERIOD = Duration.ofSeconds(2);
    /**
     * Renewal counts as overdue when the remaining validity falls below the lifetime divided by this number. Issuers
     * normally renew when a third is left.
     */
    private static final int PART_LEFT = 6;

    private final Path directory;
    private final String name;
    private final InstantSource clock;
    private final Consumer<ChainAndKey> server;
    private volatile @Nullable Mounted served;
    private volatile String fault = "the operator has not read it yet";
    private String logged = "";

    private record Mounted(ChainAndKey pair, Instant from, Instant until) {}

    /**
     * Creates an instance that reads nothing before {@link #start}.
     *
     * @param directory contains {@code tls.crt} and {@code tls.key}; it need not exist yet
     * @param name the DNS name by which the API server calls the webhook
     * @param server receives each new certificate, on a thread that may block
     */
    public MountedCertificate(Path directory, String name, InstantSource clock, Consumer<ChainAndKey> server) {
        this.directory = directory;
        this.name = name;
        this.clock = clock;
        this.server = server;
    }

    @Override
    public Optional<String> obstacle() {
        Mounted now = served;
        if (now == null) {
            return Optional.of("the webhook has no certificate: " + fault);
        }
        return clock.instant().isAfter(now.until())
                ? Optional.of("the webhook's certificate has expired, and there is no new one: " + fault)
                : Optional.empty();
    }

    @Override
    Duration check() {
        Instant now = clock.instant();
        try {
            Mounted mounted = read(now);
            serve(mounted);
            fault = "the mounted certificate has not changed";
            Duration life = Duration.between(mounted.from(), mounted.until());
            boolean isLate = now.isAfter(mounted.until().minus(life.dividedBy(PART_LEFT)));
            warn(
                    isLate ? "it expires at " + mounted.until() : "",
                    "the webhook's certificate should have been renewed by now");
        } catch (IOException | GeneralSecurityException e) {
            fault = String.valueOf(e.getMessage());
            warn(
                    fault,
                    served == null
                            ? "the webhook has no usable certificate"
                            : "the mounted certificate is unusable; the webhook keeps the last good one");
        }
        return PERIOD;
    }

    private void serve(Mounted mounted) {
        Mounted before = served;
        if (before == null || !before.pair().equals(mounted.pair())) {
            server.accept(mounted.pair());
            served = mounted;
            log.atInfo().addKeyValue("until", mounted.until()).log("the webhook serves a new certificate");
        }
    }

    /** Logs a warning if the reason differs from the previous one. An empty reason means that there is no problem. */
    private void warn(String reason, String message) {
        if (!reason.isEmpty() && !reason.equals(logged)) {
            log.atWarn()
                    .addKeyValue("directory", directory.toString())
                    .addKeyValue("reason", reason)
                    .log(message);
        }
        logged = reason;
    }

    /** Reads and validates the mounted certificate and key. Exception messages name the problem, but never the key. */
    private Mounted read(Instant now) throws IOException, GeneralSecurityException {
        // The kubelet swaps this symlink to replace all files atomically. Resolve it once, so that both files match.
        Path link = directory.resolve("..data");
        Path current = Files.exists(link) ? link.toRealPath() : directory;
        List<X509Certificate> chain = certificates(text(current, "tls.crt"));
        X509Certificate leaf = chain.getFirst();
        PrivateKey key = Pem.key(text(current, "tls.key"));
        if (!CertificateAuthority.isPair(leaf, key)) {
            throw new GeneralSecurityException("tls.crt and tls.key do not belong together");
        }
        Collection<String> names = CertificateAuthority.dnsNames(leaf);
        String wildcard = '*' + name.substring(name.indexOf('.'));
        if (names.stream().noneMatch(it -> it.equalsIgnoreCase(name) || it.equalsIgnoreCase(wildcard))) {
            throw new GeneralSecurityException("the certificate is not for " + name
                    + ", by which the API server calls the webhook, but for "
                    + (names.isEmpty() ? "no DNS name" : String.join(", ", names)));
        }
        Instant until = leaf.getNotAfter().toInstant();
        if (now.isAfter(until)) {
            throw new GeneralSecurityException("the certificate expired at " + until);
        }
        ChainAndKey pair =
                new ChainAndKey(chain.stream().map(Pem::write).collect(Collectors.joining()), Pem.write(key));
        return new Mounted(pair, leaf.getNotBefore().toInstant(), until);
    }

    private static List<X509Certificate> certificates(String text) throws GeneralSecurityException {
        try {
            return Pem.certificates(text);
        } catch (GeneralSecurityException e) {
            throw new GeneralSecurityException("tls.crt is not PEM of certificates", e);
        }
    }

    private String text(Path current, String file) throws IOException {
        try {
            return new String(Files.readAllBytes(current.resolve(file)), StandardCharsets.UTF_8);
        } catch (NoSuchFileException e) {
            throw new IOException(file + " is missing in " + directory, e);
        }
    }
}
