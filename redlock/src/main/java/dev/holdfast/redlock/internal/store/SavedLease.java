package dev.holdfast.redlock.internal.store;

import dev.holdfast.redlock.Tick;
import dev.holdfast.redlock.internal.protocol.Acknowledgement;
import dev.holdfast.redlock.internal.protocol.ExternalNode.Voter;
import dev.holdfast.redlock.internal.protocol.GrantedValidity;
import dev.holdfast.redlock.internal.protocol.Members;
import dev.holdfast.redlock.internal.protocol.Members.Member;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInput;
import java.io.DataInputStream;
import java.io.DataOutput;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The persisted state of a lease, from which the next process can resume it. A change of its encoding needs a new
 * {@link LeaseFile#FORMAT_VERSION}, unless it only appends bytes to leases that earlier releases must not resume.
 *
 * @param nodeSetFingerprint a hash that identifies the node set, its nodes and the holder name
 * @param requestedLeaseNanos the lease duration that the next request would have used
 * @param acknowledgedLeaseNanos the lease duration that a quorum has acknowledged
 * @param acknowledgements the last acknowledgement of each node, in node order
 * @param keepForEndsAt present if the lease was released with {@code keepFor}: the time until which the nodes must refuse
 *     the lock
 * @param pinEnd present if the lease is pinned. Releases without pins ignore such a lease,
 *     because of the additional bytes. Their renewals would remove the pin
 */
public record SavedLease(
        String nodeSetFingerprint,
        String lockName,
        int slot,
        boolean isLockPermanent,
        String attemptId,
        long token,
        long lastSequenceNumber,
        long requestedLeaseNanos,
        long acknowledgedLeaseNanos,
        Tick heldSince,
        GrantedValidity grantedValidity,
        List<@Nullable Acknowledgement> acknowledgements,
        Optional<Tick> keepForEndsAt,
        String callerState,
        Optional<Tick> pinEnd) {

    public byte[] toBytes() {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream(512);
        try (DataOutputStream out = new DataOutputStream(bytes)) {
            out.writeUTF(nodeSetFingerprint);
            out.writeUTF(lockName);
            out.writeByte(slot);
            out.writeBoolean(isLockPermanent);
            out.writeUTF(attemptId);
            out.writeLong(token);
            out.writeLong(lastSequenceNumber);
            out.writeLong(requestedLeaseNanos);
            out.writeLong(acknowledgedLeaseNanos);
            write(out, heldSince);
            write(out, grantedValidity.validUntil());
            out.writeBoolean(grantedValidity.isExtendable());
            out.writeByte(acknowledgements.size());
            for (Acknowledgement each : acknowledgements) {
                out.writeBoolean(each != null);
                if (each != null) {
                    write(out, each);
                }
            }
            out.writeBoolean(keepForEndsAt.isPresent());
            if (keepForEndsAt.isPresent()) {
                write(out, keepForEndsAt.get());
            }
            out.writeUTF(callerState);
            if (pinEnd.isPresent()) {
                write(out, pinEnd.get());
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e); // Cannot happen: no string is too long, and the stream is in memory.
        }
        return bytes.toByteArray();
    }

    private static void write(DataOutput out, Acknowledgement acknowledgement) throws IOException {
        write(out, acknowledgement.sentAt());
        out.writeLong(acknowledgement.validityNanos());
        Voter voter = acknowledgement.voter();
        out.writeBoolean(voter != null);
        if (voter != null) {
            out.writeByte(voter.nodeIndex());
            out.writeUTF(voter.generation());
            out.writeByte(voter.members().places().size());
            for (Member member : voter.members().places()) {
                out.writeLong(member.epoch());
                out.writeUTF(member.generation());
            }
        }
    }

    private static void write(DataOutput out, Tick tick) throws IOException {
        out.writeLong(tick.boottime());
        out.writeLong(tick.monotonic());
        out.writeLong(tick.raw());
    }

    /** Parses the output of {@link #toBytes}; empty if the bytes are malformed. */
    static Optional<SavedLease> fromBytes(byte[] bytes) {
        try (DataInputStream in = new DataInputStream(new ByteArrayInputStream(bytes))) {
            SavedLease read = new SavedLease(
                    in.readUTF(),
                    in.readUTF(),
                    in.readUnsignedByte(),
                    in.readBoolean(),
                    in.readUTF(),
                    in.readLong(),
                    in.readLong(),
                    in.readLong(),
                    in.readLong(),
                    readTick(in),
                    new GrantedValidity(readTick(in), in.readBoolean()),
                    readAcknowledgements(in),
                    in.readBoolean() ? Optional.of(readTick(in)) : Optional.empty(),
                    in.readUTF(),
                    in.available() > 0 ? Optional.of(readTick(in)) : Optional.empty());
            return in.available() == 0 ? Optional.of(read) : Optional.empty();
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    private static List<@Nullable Acknowledgement> readAcknowledgements(DataInput in) throws IOException {
        List<@Nullable Acknowledgement> all = new ArrayList<>();
        for (int left = in.readUnsignedByte(); left > 0; left--) {
            all.add(
                    in.readBoolean()
                            ? new Acknowledgement(readTick(in), in.readLong(), in.readBoolean() ? readVoter(in) : null)
                            : null);
        }
        return all;
    }

    private static Voter readVoter(DataInput in) throws IOException {
        int nodeIndex = in.readUnsignedByte();
        String generation = in.readUTF();
        List<Member> members = new ArrayList<>();
        for (int left = in.readUnsignedByte(); left > 0; left--) {
            members.add(new Member(in.readLong(), in.readUTF()));
        }
        return new Voter(nodeIndex, generation, new Members(members));
    }

    private static Tick readTick(DataInput in) throws IOException {
        return new Tick(in.readLong(), in.readLong(), in.readLong());
    }

    /**
     * Whether no saved acknowledgement has a timestamp after {@code now}. A later timestamp cannot come from this
     * process's monotonic clocks, so the lease's remaining validity would be unknown.
     */
    public boolean hasNoFutureAcknowledgements(Tick now) {
        return acknowledgements.stream().allMatch(each -> each == null || now.leastSince(each.sentAt()) >= 0);
    }

    /**
     * Whether all acknowledgements, any pin and any {@code keepFor} have expired, so that no process needs this state any more.
     */
    boolean isExpired(Tick now) {
        return keepForEndsAt.map(until -> now.leastSince(until) >= 0).orElse(true)
                && pinEnd.map(until -> now.leastSince(until) >= 0).orElse(true)
                && acknowledgements.stream()
                        .allMatch(each -> each == null || now.leastSince(each.sentAt()) >= each.validityNanos());
    }
}
