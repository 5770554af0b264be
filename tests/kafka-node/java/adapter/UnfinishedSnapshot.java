package kraftlog;

import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.UnalignedMemoryRecords;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.server.common.OffsetAndEpoch;
import org.apache.kafka.snapshot.RawSnapshotWriter;

/** Gives each part of a snapshot to the engine at once. That is all that a snapshot from the leader needs. */
class UnfinishedSnapshot implements RawSnapshotWriter {
    private final OffsetAndEpoch id;
    private long handle;
    private long size;
    private boolean isFrozen;

    UnfinishedSnapshot(OffsetAndEpoch id, long handle) {
        this.id = id;
        this.handle = handle;
    }

    @Override
    public OffsetAndEpoch snapshotId() {
        return id;
    }

    @Override
    public long sizeInBytes() {
        return size;
    }

    @Override
    public void append(MemoryRecords part) {
        append(new UnalignedMemoryRecords(part.buffer()));
    }

    @Override
    public void append(UnalignedMemoryRecords part) {
        write(Utils.toArray(part.buffer()));
        size += part.sizeInBytes();
    }

    @Override
    public boolean isFrozen() {
        return isFrozen;
    }

    @Override
    public void freeze() {
        boolean isPublished = Bridge.finishSnapshot(takeHandle());
        isFrozen = true;

        if (isPublished) {
            published();
        }
    }

    @Override
    public void close() {
        if (handle != Bridge.NO_HANDLE) {
            Bridge.discardSnapshot(takeHandle());
        }
    }

    void write(byte[] part) {
        Bridge.appendToSnapshot(handle, size, part);
    }

    void published() { }

    private long takeHandle() {
        long taken = handle;
        handle = Bridge.NO_HANDLE;
        return taken;
    }
}
