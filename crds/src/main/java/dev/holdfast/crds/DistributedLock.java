package dev.holdfast.crds;

import io.fabric8.crd.generator.annotation.AdditionalPrinterColumn;
import io.fabric8.generator.annotation.ValidationRule;
import io.fabric8.kubernetes.api.model.Namespaced;
import io.fabric8.kubernetes.client.CustomResource;
import io.fabric8.kubernetes.model.annotation.Categories;
import io.fabric8.kubernetes.model.annotation.Group;
import io.fabric8.kubernetes.model.annotation.Plural;
import io.fabric8.kubernetes.model.annotation.ShortNames;
import io.fabric8.kubernetes.model.annotation.Singular;
import io.fabric8.kubernetes.model.annotation.Version;
import org.jspecify.annotations.Nullable;

/**
 * The custom resource that declares a lock. Depending on its mode, the sidecars of a workload elect a leader, divide
 * shards, or acquire keys on demand.
 */
@Group(DistributedLock.GROUP)
@Version(DistributedLock.VERSION)
@Singular("distributedlock")
@Plural("distributedlocks")
@ShortNames("dlock")
@Categories("holdfast")
@AdditionalPrinterColumn(name = "Mode", jsonPath = ".spec.mode", type = AdditionalPrinterColumn.Type.STRING)
@AdditionalPrinterColumn(name = "Holder", jsonPath = ".status.heldBy", type = AdditionalPrinterColumn.Type.STRING)
@AdditionalPrinterColumn(
        name = "Token",
        jsonPath = ".status.holder.fencingToken",
        type = AdditionalPrinterColumn.Type.INTEGER)
@AdditionalPrinterColumn(name = "Since", jsonPath = ".status.holder.since", type = AdditionalPrinterColumn.Type.DATE)
@AdditionalPrinterColumn(
        name = "Candidates",
        jsonPath = ".status.candidates",
        type = AdditionalPrinterColumn.Type.INTEGER)
@AdditionalPrinterColumn(
        name = "Ready",
        jsonPath = ".status.conditions[?(@.type==\"Ready\")].status",
        type = AdditionalPrinterColumn.Type.STRING)
@AdditionalPrinterColumn(
        name = "Age",
        jsonPath = ".metadata.creationTimestamp",
        type = AdditionalPrinterColumn.Type.DATE)
@ValidationRule(
        value = "self.metadata.name.matches('^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$')",
        message = "a lock's name is part of labels and conditions; use at most 63 lower-case letters, digits and '-'")
@ValidationRule(
        value = "!has(self.spec.exposure) || !has(self.spec.exposure.service) ||"
                + " !(has(self.spec.exposure.service.name) ? self.spec.exposure.service.name : self.metadata.name)"
                + ".matches('^kubernetes(-service)?$')",
        message = "pods would mistake a Service of this name for the API server; set exposure.service.name to another")
public class DistributedLock extends CustomResource<DistributedLockSpec, DistributedLockStatus> implements Namespaced {

    public static final String KIND = "DistributedLock";
    public static final String GROUP = "holdfast.dev";
    public static final String VERSION = "v1alpha1";
    public static final String API_VERSION = GROUP + '/' + VERSION;

    private static final long serialVersionUID = 1;

    /**
     * The CRD's default for {@code status.observedGeneration}. It differs from every real generation, so Helm and Flux
     * wait until the operator has written the status. They would treat a new lock without any status as ready.
     */
    static final long UNSET_OBSERVED_GENERATION = -1;

    private static final DistributedLockStatus DEFAULT_STATUS = DistributedLockStatus.empty(UNSET_OBSERVED_GENERATION);

    /** Stores the CRD's default status as null, so that a lock has no status until the operator has written one. */
    @Override
    public void setStatus(@Nullable DistributedLockStatus status) {
        super.setStatus(DEFAULT_STATUS.equals(status) ? null : status);
    }
}
