package kraftlog;

import org.apache.kafka.common.record.internal.Records;
import org.apache.kafka.common.record.internal.UnalignedMemoryRecords;
import org.apache.kafka.common.record.internal.UnalignedRecords;
import org.apache.kafka.server.common.OffsetAndEpoch;
import org.apache.kafka.snapshot.RawSnapshotReader;

import java.nio.ByteBuffer;
import java.util.Optional;

/** A snapshot that the engine lists. */
record StoredSnapshot(long log, OffsetAndEpoch snapshotId, long sizeInBytes) implements RawSnapshotReader {
    @Override
    public UnalignedRecords slice(long position, int bytesMax) {
        byte[] bytes = Bridge.snapshotBytes(log, snapshotId.offset(), snapshotId.epoch(), position, bytesMax);
        return new UnalignedMemoryRecords(ByteBuffer.wrap(bytes));
    }

    /** Kafka takes only a file or one buffer. With the buffer, the bytes come through the engine's reader. */
    @Override
    public Records records() {
        return read(log, snapshotId).orElseThrow();
    }

    /** Empty if the snapshot was removed. */
    static Optional<Records> read(long log, OffsetAndEpoch id) {
        return Optional.ofNullable(Bridge.snapshotBatches(log, id.offset(), id.epoch())).map(EngineLog::recordsOf);
    }
}
