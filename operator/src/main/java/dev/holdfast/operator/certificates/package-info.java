/**
 * The certificates of the webhook and of Redis nodes. {@code CertificateRenewal} decides when both are renewed.
 *
 * <p>For the webhook, the operator by default has its own CA and renews the certificate long before it expires
 * ({@code SelfManagedCertificate}). All replicas serve the same certificate, from a Secret in the operator's namespace. Any
 * replica may renew it. An account that can read this Secret can impersonate the webhook.
 *
 * <p>Another program can issue the certificate instead, and the kubelet mounts it ({@code MountedCertificate}). The
 * operator then makes no calls to the API server for it. That program also publishes the CA.
 */
@NullMarked
package dev.holdfast.operator.certificates;

import org.jspecify.annotations.NullMarked;
