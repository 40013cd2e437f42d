package dev.holdfast.redlock.internal.redis;

import dev.holdfast.redlock.redis.NodeSet;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.util.Arrays;
import java.util.Comparator;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;

/** The TLS client for connections to Redis nodes. It checks a node's certificate against one CA, and its host name. */
record NodeTls(SSLContext context) {

    /**
     * Returns a client that trusts only the certificates that this CA has signed.
     *
     * @param authority the CA certificates, in PEM format
     * @throws IllegalStateException if that contains no certificate. The message says how to fix it
     */
    static NodeTls trusting(byte[] authority) {
        KeyStore store = trustStore(authority);
        try {
            TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
            trust.init(store);
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(null, trust.getTrustManagers(), null);
            return new NodeTls(context);
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("this Java has no TLS: " + e.getMessage(), e);
        }
    }

    private static KeyStore trustStore(byte[] authority) {
        try {
            KeyStore store = KeyStore.getInstance("JKS");
            store.load(null, null);
            for (Certificate certificate :
                    CertificateFactory.getInstance("X.509").generateCertificates(new ByteArrayInputStream(authority))) {
                store.setCertificateEntry("ca" + store.size(), certificate);
            }
            if (store.size() == 0) {
                throw new IllegalStateException(
                        "ca.crt contains no certificate; put the CA of the Redis nodes there, as PEM");
            }
            return store;
        } catch (IOException | GeneralSecurityException e) {
            throw new IllegalStateException("ca.crt is not PEM of certificates: " + e.getMessage(), e);
        }
    }

    /** Layers TLS over a connected socket. The first read or write performs the handshake. */
    Socket wrap(Socket socket, NodeSet.Endpoint node) throws IOException {
        SSLSocket secured = (SSLSocket) context.getSocketFactory().createSocket(socket, node.host(), node.port(), true);
        SSLParameters parameters = secured.getSSLParameters();
        parameters.setEndpointIdentificationAlgorithm("HTTPS");
        // Java computes a key for its first NIST curve in each handshake, although servers choose X25519. The first use
        // of P-256 builds a table that takes more CPU than three whole handshakes, so that curve is offered last.
        parameters.setNamedGroups(Arrays.stream(parameters.getNamedGroups())
                .sorted(Comparator.comparing("secp256r1"::equals))
                .toArray(String[]::new));
        secured.setSSLParameters(parameters);
        return secured;
    }
}
