package kraftlog;

import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.errors.CorruptRecordException;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.Records;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.raft.ElectionState;
import org.apache.kafka.raft.Isolation;
import org.apache.kafka.raft.LogAppendInfo;
import org.apache.kafka.raft.LogFetchInfo;
import org.apache.kafka.raft.LogOffsetMetadata;
import org.apache.kafka.raft.RaftLog;
import org.apache.kafka.raft.ValidOffsetAndEpoch;
import org.apache.kafka.server.common.OffsetAndEpoch;
import org.apache.kafka.snapshot.RawSnapshotReader;
import org.apache.kafka.snapshot.RawSnapshotWriter;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Kafka's log on the engine. The engine answers each question about offsets.
 *
 * Each error of the engine becomes an exception, except in two cases in which Kafka's own log does not fail either: a snapshot is not
 * needed because the log has the same or a newer one, or `deleteBeforeSnapshot` gets an unknown snapshot.
 *
 * All cases but the unit tests have two more checks. One exception fails the case, even if Kafka catches it. And the header of each new
 * snapshot must equal the one that Kafka would write, unless that snapshot has already been removed. `OwnSnapshot` explains its time.
 */
public class EngineLog implements RaftLog {
    private static final Logger LOG = LoggerFactory.getLogger(EngineLog.class);

    protected final Storage storage;
    private final TopicPartition partition;
    private final Uuid topicId;
    /** By the end of the batch. Only the comparison of snapshots uses them. */
    private final Map<OffsetAndEpoch, Long> timesOfOwnBatches = new ConcurrentHashMap<>();

    public EngineLog(Storage storage, TopicPartition partition, Uuid topicId) {
        this.storage = storage;
        this.partition = partition;
        this.topicId = topicId;
    }

    @Override
    public TopicPartition topicPartition() {
        return partition;
    }

    @Override
    public Uuid topicId() {
        return topicId;
    }

    @Override
    public void initializeLeaderEpoch(int epoch) {
        Bridge.initializeLeaderEpoch(handle(), epoch);
    }

    @Override
    public LogAppendInfo appendAsLeader(Records records, int epoch) {
        LogAppendInfo appended = appendInfo(Bridge.appendAsLeader(handle(), epoch, bytesOf(records)));

        long expected = baseOffset(records).orElseThrow();
        if (appended.firstOffset() != expected) {
            throw new IllegalStateException("Kafka gave the batch offset " + expected + ", but the engine " + appended.firstOffset());
        }

        records.batches().forEach(batch -> timesOfOwnBatches.put(new OffsetAndEpoch(batch.nextOffset(), epoch), batch.maxTimestamp()));
        return appended;
    }

    @Override
    public LogAppendInfo appendAsFollower(Records records, int epoch) {
        long[] offsets = Bridge.appendAsFollower(handle(), epoch, bytesOf(records));
        if (offsets == null) {
            throw new CorruptRecordException("no complete batch up to epoch " + epoch);
        }
        return appendInfo(offsets);
    }

    @Override
    public void flush(boolean force) {
        Bridge.flush(handle());
    }

    @Override
    public LogFetchInfo read(long from, Isolation isolation, int bytesMax) {
        Records records = recordsOf(Bridge.read(handle(), from, isolation == Isolation.COMMITTED, bytesMax));
        return new LogFetchInfo(records, new LogOffsetMetadata(baseOffset(records).orElse(from)));
    }

    @Override
    public long startOffset() {
        return Bridge.startOffset(handle());
    }

    @Override
    public LogOffsetMetadata endOffset() {
        return new LogOffsetMetadata(Bridge.endOffset(handle()));
    }

    @Override
    public LogOffsetMetadata highWatermark() {
        return new LogOffsetMetadata(Bridge.highWatermark(handle()));
    }

    @Override
    public void updateHighWatermark(LogOffsetMetadata offset) {
        Bridge.updateHighWatermark(handle(), offset.offset());
    }

    @Override
    public int lastFetchedEpoch() {
        return Bridge.lastEpoch(handle());
    }

    @Override
    public OffsetAndEpoch endOffsetForEpoch(int epoch) {
        return offsetAndEpoch(Bridge.endOffsetForEpoch(handle(), epoch));
    }

    @Override
    public ValidOffsetAndEpoch validateOffsetAndEpoch(long offset, int epoch) {
        long[] answer = Bridge.validate(handle(), offset, epoch);
        OffsetAndEpoch place = offsetAndEpoch(answer);

        return switch ((int) answer[2]) {
            case Bridge.VALID -> ValidOffsetAndEpoch.valid(place);
            case Bridge.DIVERGING -> ValidOffsetAndEpoch.diverging(place);
            case Bridge.SNAPSHOT -> ValidOffsetAndEpoch.snapshot(place);
            default -> throw new IllegalStateException("unknown validity " + answer[2]);
        };
    }

    @Override
    public void truncateTo(long offset) {
        Bridge.truncateTo(handle(), offset);
    }

    @Override
    public long truncateToEndOffset(OffsetAndEpoch leadersEnd) {
        long before = endOffset().offset();
        long after = Bridge.truncateToEndOffset(handle(), leadersEnd.offset(), leadersEnd.epoch());

        if (after < before) {
            LOG.info("kraftlog removed diverged records from {} to {}", after, before);
        }
        return after;
    }

    @Override
    public Optional<RawSnapshotWriter> createNewSnapshot(OffsetAndEpoch id) {
        return present(Bridge.createSnapshot(handle(), id.offset(), id.epoch())).map(writer -> new OwnSnapshot(this, id, writer));
    }

    @Override
    public Optional<RawSnapshotWriter> createNewSnapshotUnchecked(OffsetAndEpoch id) {
        ElectionState election = EngineVotes.read(storage).orElseThrow();

        long receiver = Bridge.storeSnapshot(handle(), id.offset(), id.epoch(), election.leaderId(), election.epoch());
        return present(receiver).map(handle -> new UnfinishedSnapshot(id, handle));
    }

    @Override
    public void onSnapshotFrozen(OffsetAndEpoch id) {
        // The engine lists a snapshot in the same step in which it publishes it.
    }

    @Override
    public boolean truncateToLatestSnapshot() {
        return Bridge.truncateToLatestSnapshot(handle());
    }

    @Override
    public Optional<RawSnapshotReader> readSnapshot(OffsetAndEpoch id) {
        long length = Bridge.snapshotLength(handle(), id.offset(), id.epoch());
        return length < 0 ? Optional.empty() : Optional.of(new StoredSnapshot(handle(), id, length));
    }

    @Override
    public Optional<RawSnapshotReader> latestSnapshot() {
        return latestSnapshotId().flatMap(this::readSnapshot);
    }

    @Override
    public Optional<OffsetAndEpoch> latestSnapshotId() {
        return Optional.ofNullable(Bridge.latestSnapshot(handle())).map(EngineLog::offsetAndEpoch);
    }

    @Override
    public Optional<OffsetAndEpoch> earliestSnapshotId() {
        return Optional.ofNullable(Bridge.earliestSnapshot(handle())).map(EngineLog::offsetAndEpoch);
    }

    @Override
    public boolean deleteBeforeSnapshot(OffsetAndEpoch id) {
        long before = startOffset();
        return readSnapshot(id).isPresent() && Bridge.deleteBefore(handle(), id.offset(), id.epoch()) > before;
    }

    @Override
    public boolean maybeClean() {
        long before = startOffset();
        return Bridge.clean(handle()) > before;
    }

    @Override
    public void close() {
        storage.close();
    }

    /** The engine writes time, kraft.version, voters, and footer of a snapshot itself. They must be those that Kafka wanted. */
    void compareControlRecords(OffsetAndEpoch id, List<String> ofKafka, List<String> ofEngine) {
        if (!ofKafka.equals(ofEngine)) {
            throw new IllegalStateException("snapshot " + id + " has the control records " + ofEngine + ", but Kafka gave " + ofKafka);
        }
    }

    /** The time that Kafka gave the batch before `end`, if this log has appended that batch as leader. */
    final Optional<Long> timeOfOwnBatch(OffsetAndEpoch end) {
        return Optional.ofNullable(timesOfOwnBatches.get(end));
    }

    final long handle() {
        return storage.handle();
    }

    static Optional<Long> present(long handle) {
        return handle == Bridge.NO_HANDLE ? Optional.empty() : Optional.of(handle);
    }

    protected static byte[] bytesOf(Records records) {
        return Utils.toArray(((MemoryRecords) records).buffer());
    }

    protected static MemoryRecords recordsOf(byte[] bytes) {
        return MemoryRecords.readableRecords(ByteBuffer.wrap(bytes));
    }

    static OptionalLong baseOffset(Records records) {
        var batches = records.batchIterator();
        return batches.hasNext() ? OptionalLong.of(batches.next().baseOffset()) : OptionalLong.empty();
    }

    static LogAppendInfo appendInfo(long[] offsets) {
        return new LogAppendInfo(offsets[0], offsets[1]);
    }

    private static OffsetAndEpoch offsetAndEpoch(long[] numbers) {
        return new OffsetAndEpoch(numbers[0], Math.toIntExact(numbers[1]));
    }
}
