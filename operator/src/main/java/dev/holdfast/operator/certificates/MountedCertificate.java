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

    private static final Duration CHECK_INTERVAL = Duration.ofSeconds(2);
    /**
     * Renewal counts as overdue when the remaining validity falls below the lifetime divided by this number. Issuers
     * normally renew when a third is left.
     */
    private static final int LIFETIME_TO_OVERDUE_WINDOW_RATIO = 6;

    private final Path directory;
    private final String dnsName;
    private final InstantSource clock;
    private final Consumer<ChainAndKey> certificateListener;
    private volatile @Nullable LoadedCertificate servedCertificate;
    private volatile String lastProblem = "the operator has not read it yet";
    private String lastLoggedReason = "";

    private record LoadedCertificate(ChainAndKey chainAndKey, Instant notBefore, Instant notAfter) {}

    /**
     * Creates an instance that reads nothing before {@link #start}.
     *
     * @param directory contains {@code tls.crt} and {@code tls.key}; it need not exist yet
     * @param dnsName the DNS name by which the API server calls the webhook
     * @param certificateListener receives each new certificate, on a thread that may block
     */
    public MountedCertificate(
            Path directory, String dnsName, InstantSource clock, Consumer<ChainAndKey> certificateListener) {
        this.directory = directory;
        this.dnsName = dnsName;
        this.clock = clock;
        this.certificateListener = certificateListener;
    }

    @Override
    public Optional<String> notReadyReason() {
        LoadedCertificate current = servedCertificate;
        if (current == null) {
            return Optional.of("the webhook has no certificate: " + lastProblem);
        }
        return clock.instant().isAfter(current.notAfter())
                ? Optional.of("the webhook's certificate has expired, and there is no new one: " + lastProblem)
                : Optional.empty();
    }

    @Override
    Duration check() {
        Instant now = clock.instant();
        try {
            LoadedCertificate loadedCertificate = read(now);
            serve(loadedCertificate);
            lastProblem = "the mounted certificate has not changed";
            Duration life = Duration.between(loadedCertificate.notBefore(), loadedCertificate.notAfter());
            boolean isRenewalOverdue =
                    now.isAfter(loadedCertificate.notAfter().minus(life.dividedBy(LIFETIME_TO_OVERDUE_WINDOW_RATIO)));
            warnIfChanged(
                    isRenewalOverdue ? "it expires at " + loadedCertificate.notAfter() : "",
                    "the webhook's certificate should have been renewed by now");
        } catch (IOException | GeneralSecurityException e) {
            lastProblem = String.valueOf(e.getMessage());
            warnIfChanged(
                    lastProblem,
                    servedCertificate == null
                            ? "the webhook has no usable certificate"
                            : "the mounted certificate is unusable; the webhook keeps the last good one");
        }
        return CHECK_INTERVAL;
    }

    private void serve(LoadedCertificate loadedCertificate) {
        LoadedCertificate before = servedCertificate;
        if (before == null || !before.chainAndKey().equals(loadedCertificate.chainAndKey())) {
            certificateListener.accept(loadedCertificate.chainAndKey());
            servedCertificate = loadedCertificate;
            log.atInfo().addKeyValue("until", loadedCertificate.notAfter()).log("the webhook serves a new certificate");
        }
    }

    /** Logs a warning if the reason differs from the previous one. An empty reason means that there is no problem. */
    private void warnIfChanged(String reason, String message) {
        if (!reason.isEmpty() && !reason.equals(lastLoggedReason)) {
            log.atWarn()
                    .addKeyValue("directory", directory.toString())
                    .addKeyValue("reason", reason)
                    .log(message);
        }
        lastLoggedReason = reason;
    }

    /** Reads and validates the mounted certificate and key. Exception messages name the problem, but never the key. */
    private LoadedCertificate read(Instant now) throws IOException, GeneralSecurityException {
        // The kubelet swaps this symlink to replace all files atomically. Resolve it once, so that both files match.
        Path link = directory.resolve("..data");
        Path current = Files.exists(link) ? link.toRealPath() : directory;
        List<X509Certificate> chain = parseCertificates(readFile(current, "tls.crt"));
        X509Certificate leaf = chain.getFirst();
        PrivateKey key = Pem.parsePrivateKey(readFile(current, "tls.key"));
        if (!CertificateAuthority.matchesKey(leaf, key)) {
            throw new GeneralSecurityException("tls.crt and tls.key do not belong together");
        }
        Collection<String> names = CertificateAuthority.dnsNames(leaf);
        String wildcard = '*' + dnsName.substring(dnsName.indexOf('.'));
        if (names.stream().noneMatch(it -> it.equalsIgnoreCase(dnsName) || it.equalsIgnoreCase(wildcard))) {
            throw new GeneralSecurityException("the certificate is not for " + dnsName
                    + ", by which the API server calls the webhook, but for "
                    + (names.isEmpty() ? "no DNS name" : String.join(", ", names)));
        }
        Instant notAfter = leaf.getNotAfter().toInstant();
        if (now.isAfter(notAfter)) {
            throw new GeneralSecurityException("the certificate expired at " + notAfter);
        }
        ChainAndKey chainAndKey =
                new ChainAndKey(chain.stream().map(Pem::write).collect(Collectors.joining()), Pem.write(key));
        return new LoadedCertificate(chainAndKey, leaf.getNotBefore().toInstant(), notAfter);
    }

    private static List<X509Certificate> parseCertificates(String text) throws GeneralSecurityException {
        try {
            return Pem.parseCertificates(text);
        } catch (GeneralSecurityException e) {
            throw new GeneralSecurityException("tls.crt is not PEM of certificates", e);
        }
    }

    private String readFile(Path dataDirectory, String file) throws IOException {
        try {
            return new String(Files.readAllBytes(dataDirectory.resolve(file)), StandardCharsets.UTF_8);
        } catch (NoSuchFileException e) {
            throw new IOException(file + " is missing in " + directory, e);
        }
    }
}
