/**
 * Reports this pod's state to the API server, as one pod condition per lock, and reads the pod's status from the
 * responses. A condition only mirrors its lease: no lease waits for the API server, and elections continue without it.
 */
@NullMarked
package dev.holdfast.sidecar.kubernetes;

import org.jspecify.annotations.NullMarked;
