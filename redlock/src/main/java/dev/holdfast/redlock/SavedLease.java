package dev.holdfast.redlock;

import dev.holdfast.redlock.ExternalNode.Voter;
import dev.holdfast.redlock.Members.Member;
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
 * The persisted state of a lease, from which the next process can resume it. Any change of its encoding needs a new
 * {@link LeaseFile#VERSION}.
 *
 * @param nodes a hash that identifies the node set, its nodes and the holder name
 * @param lease the lease duration that the next request would have used
 * @param renewedLease the lease duration that a quorum has acknowledged
 * @param acknowledged the last acknowledgement of each node, in node order
 * @param keptUntil present if the lease was released with {@code keepFor}: the time until which the nodes must refuse
 *     the lock
 */
record SavedLease(
        String nodes,
        String lock,
        int slot,
        boolean permanent,
        String attempt,
        long token,
        long operation,
        long lease,
        long renewedLease,
        Tick heldSince,
        Promises promises,
        List<@Nullable Acknowledgement> acknowledged,
        Optional<Tick> keptUntil,
        String note) {

    byte[] toBytes() {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream(512);
        try (DataOutputStream out = new DataOutputStream(bytes)) {
            out.writeUTF(nodes);
            out.writeUTF(lock);
            out.writeByte(slot);
            out.writeBoolean(permanent);
            out.writeUTF(attempt);
            out.writeLong(token);
            out.writeLong(operation);
            out.writeLong(lease);
            out.writeLong(renewedLease);
            write(out, heldSince);
            write(out, promises.until());
            out.writeBoolean(promises.open());
            out.writeByte(acknowledged.size());
            for (Acknowledgement each : acknowledged) {
                out.writeBoolean(each != null);
                if (each != null) {
                    write(out, each);
                }
            }
            out.writeBoolean(keptUntil.isPresent());
            if (keptUntil.isPresent()) {
                write(out, keptUntil.get());
            }
            out.writeUTF(note);
        } catch (IOException e) {
            throw new UncheckedIOException(e); // Cannot happen: no string is too long, and the stream is in memory.
        }
        return bytes.toByteArray();
    }

    private static void write(DataOutput out, Acknowledgement acknowledgement) throws IOException {
        write(out, acknowledgement.since());
        out.writeLong(acknowledgement.validity());
        Voter voter = acknowledgement.voter();
        out.writeBoolean(voter != null);
        if (voter != null) {
            out.writeByte(voter.place());
            out.writeUTF(voter.generation());
            out.writeByte(voter.members().places().size());
            for (Member member : voter.members().places()) {
                out.writeLong(member.turn());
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
    static Optional<SavedLease> of(byte[] bytes) {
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
                    tick(in),
                    new Promises(tick(in), in.readBoolean()),
                    acknowledgements(in),
                    in.readBoolean() ? Optional.of(tick(in)) : Optional.empty(),
                    in.readUTF());
            return in.available() == 0 ? Optional.of(read) : Optional.empty();
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    private static List<@Nullable Acknowledgement> acknowledgements(DataInput in) throws IOException {
        List<@Nullable Acknowledgement> all = new ArrayList<>();
        for (int left = in.readUnsignedByte(); left > 0; left--) {
            all.add(
                    in.readBoolean()
                            ? new Acknowledgement(tick(in), in.readLong(), in.readBoolean() ? voter(in) : null)
                            : null);
        }
        return all;
    }

    private static Voter voter(DataInput in) throws IOException {
        int place = in.readUnsignedByte();
        String generation = in.readUTF();
        List<Member> members = new ArrayList<>();
        for (int left = in.readUnsignedByte(); left > 0; left--) {
            members.add(new Member(in.readLong(), in.readUTF()));
        }
        return new Voter(place, generation, new Members(members));
    }

    private static Tick tick(DataInput in) throws IOException {
        return new Tick(in.readLong(), in.readLong(), in.readLong());
    }

    /** Whether no acknowledgement lies in the future. If one does, it was measured by other clocks. */
    boolean isBefore(Tick now) {
        return acknowledged.stream().allMatch(each -> each == null || now.leastSince(each.since()) >= 0);
    }

    /**
     * Whether all acknowledgements and any {@code keepFor} have expired, so that no process needs this state any more.
     */
    boolean isOutdated(Tick now) {
        return keptUntil.map(until -> now.leastSince(until) >= 0).orElse(true)
                && acknowledged.stream()
                        .allMatch(each -> each == null || now.leastSince(each.since()) >= each.validity());
    }
}
