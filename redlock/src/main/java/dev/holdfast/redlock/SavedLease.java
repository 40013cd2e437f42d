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
 * What the next process needs to go on with a lease. A change of its bytes needs a new {@link LeaseFile#VERSION}.
 *
 * @param nodes identifies the node set, its nodes and the holder's name
 * @param lease in nanoseconds, the length that the next request would have had
 * @param renewedLease in nanoseconds, the length that a quorum has acknowledged
 * @param acknowledged for each node, in order
 * @param keptUntil present if the lease is over, and the nodes must refuse the lock until then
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
            throw new UncheckedIOException(e); // No text is too long, and an array does not fail.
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

    /** Empty if the bytes have another form. */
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

    /** False if the clocks cannot be those that measured it. */
    boolean isBefore(Tick now) {
        return acknowledged.stream().allMatch(each -> each == null || now.leastSince(each.since()) >= 0);
    }

    /** Whether no process can have a use for it any more. */
    boolean isOutdated(Tick now) {
        return keptUntil.map(until -> now.leastSince(until) >= 0).orElse(true)
                && acknowledged.stream()
                        .allMatch(each -> each == null || now.leastSince(each.since()) >= each.validity());
    }
}
