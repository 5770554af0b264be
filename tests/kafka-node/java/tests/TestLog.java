package kraftlog;

import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.message.SnapshotFooterRecord;
import org.apache.kafka.common.message.SnapshotHeaderRecord;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.Records;
import org.apache.kafka.raft.ElectionState;
import org.apache.kafka.raft.Isolation;
import org.apache.kafka.raft.LogAppendInfo;
import org.apache.kafka.server.common.OffsetAndEpoch;
import org.apache.kafka.snapshot.FileRawSnapshotWriter;
import org.apache.kafka.snapshot.NotifyingRawSnapshotWriter;
import org.apache.kafka.snapshot.RawSnapshotWriter;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * Kafka's unit tests prepare a log in ways that no node uses. All that the adapter does only for them is in this class.
 * For a node of the simulation, it changes nothing.
 */
public class TestLog extends EngineLog {
    private final boolean isUnitTest;

    protected TestLog(Storage storage, TopicPartition partition, Uuid topicId, boolean isUnitTest) {
        super(storage, partition, topicId);
        this.isUnitTest = isUnitTest;
    }

    /** They append without an election. */
    @Override
    public LogAppendInfo appendAsLeader(Records records, int epoch) {
        if (!isUnitTest) {
            return super.appendAsLeader(records, epoch);
        }
        return appendInfo(Bridge.appendAt(handle(), baseOffset(records).orElse(0), epoch, bytesOf(records)));
    }

    /** They begin an epoch, and then act as a follower without a new vote. */
    @Override
    public void initializeLeaderEpoch(int epoch) {
        super.initializeLeaderEpoch(epoch);
        if (isUnitTest) {
            Bridge.resign(handle());
        }
    }

    /** They compare the texts of three refusals. The engine decides, and this only changes the words. */
    @Override
    public Optional<RawSnapshotWriter> createNewSnapshot(OffsetAndEpoch id) {
        try {
            return super.createNewSnapshot(id);
        } catch (IllegalArgumentException refusal) {
            throw isUnitTest ? new IllegalArgumentException(expectedText(refusal, id), refusal) : refusal;
        }
    }

    /** They store snapshots without a leader, also empty files and the zero checkpoint. */
    @Override
    public Optional<RawSnapshotWriter> createNewSnapshotUnchecked(OffsetAndEpoch id) {
        if (!isUnitTest) {
            return super.createNewSnapshotUnchecked(id);
        }
        if (id.offset() == 0) {
            return readSnapshot(id).isPresent() ? Optional.empty() : Optional.of(zeroCheckpoint(id));
        }

        int recordedEpoch = EngineVotes.read(storage).map(ElectionState::epoch).orElse(0);
        int leaderEpoch = Math.max(Math.max(recordedEpoch, lastFetchedEpoch()), id.epoch());
        long receiver = Bridge.storeSnapshot(handle(), id.offset(), id.epoch(), 0, leaderEpoch);
        return present(receiver).map(handle -> new NeverEmpty(id, handle));
    }

    /** They give a snapshot any time, or no header. */
    @Override
    void compareControlRecords(OffsetAndEpoch id, List<String> ofKafka, List<String> ofEngine) {
        if (!isUnitTest) {
            super.compareControlRecords(id, ofKafka, ofEngine);
        }
    }

    public final int snapshotCount() {
        return Bridge.snapshotCount(handle());
    }

    protected final long durableEnd() {
        return Bridge.durableEnd(handle());
    }

    private String expectedText(IllegalArgumentException refusal, OffsetAndEpoch id) {
        String variant = refusal.getMessage().split(":")[0];

        return switch (variant) {
            case "AboveHighWatermark" -> "Cannot create a snapshot with an id (%s) greater than the high-watermark (%d)"
                .formatted(id, highWatermark().offset());
            case "WrongEpoch" -> "Snapshot id (%s) is not valid according to the log: %s"
                .formatted(id, validateOffsetAndEpoch(id.offset(), id.epoch()));
            case "NotBatchAligned" -> ("Cannot create snapshot at offset (%d) because it is not batch aligned. "
                + "The batch containing the requested offset has a base offset of (%d)")
                .formatted(id.offset(), read(id.offset(), Isolation.UNCOMMITTED, 1).startOffsetMetadata.offset());
            default -> refusal.getMessage();
        };
    }

    /** Kafka's writer makes the file, as in a format, and the next open finds it. */
    private RawSnapshotWriter zeroCheckpoint(OffsetAndEpoch id) {
        Path partitionDir = ((RealDisk) storage).dir().resolve("__cluster_metadata-0");
        return new NotifyingRawSnapshotWriter(FileRawSnapshotWriter.create(partitionDir, id), frozen -> storage.restart());
    }

    /** An empty snapshot gets a header and a footer. */
    private static final class NeverEmpty extends UnfinishedSnapshot {
        NeverEmpty(OffsetAndEpoch id, long handle) {
            super(id, handle);
        }

        @Override
        public void freeze() {
            if (sizeInBytes() == 0) {
                int epoch = snapshotId().epoch();
                append(MemoryRecords.withSnapshotHeaderRecord(0, 0, epoch, ByteBuffer.allocate(256), new SnapshotHeaderRecord()));
                append(MemoryRecords.withSnapshotFooterRecord(1, 0, epoch, ByteBuffer.allocate(256), new SnapshotFooterRecord()));
            }
            super.freeze();
        }
    }
}
