package org.apache.kafka.raft;

import kraftlog.EngineVotes;
import kraftlog.LogOptions;
import kraftlog.TestLog;
import kraftlog.TestStorages;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.record.internal.SimpleRecord;
import org.apache.kafka.common.utils.internals.LogContext;
import org.junit.jupiter.api.Assertions;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;

/** Comes before Kafka's log in memory, with the methods that its tests call. So the tests of the Raft client run on the engine. */
public class MockLog extends TestLog {
    /** Some tests rely on a log that answers a fetch in small steps. */
    private static final int READ_BATCHES_MAX = 2;

    private final EngineVotes votes;
    private long flushedEnd;
    private boolean hasFlushed;

    record LogEntry(long offset, SimpleRecord record) { }

    record LogBatch(int epoch, boolean isControlBatch, List<LogEntry> entries) { }

    public MockLog(TopicPartition partition, Uuid topicId, LogContext context) {
        this(partition, topicId, nodeIdOf(context));
    }

    private MockLog(TopicPartition partition, Uuid topicId, int nodeId) {
        super(TestStorages.openNew(nodeId), partition, topicId, nodeId == LogOptions.NO_NODE_ID);
        votes = new EngineVotes(storage);
        MockQuorumStateStore.connectNewest(votes);
    }

    /** Only the simulation names its nodes, as in "[Node 3] ". */
    private static int nodeIdOf(LogContext context) {
        String prefix = context.logPrefix();
        return prefix.startsWith("[Node ") ? Integer.parseInt(prefix.replaceAll("\\D", "")) : LogOptions.NO_NODE_ID;
    }

    @Override
    public LogFetchInfo read(long from, Isolation isolation, int bytesMax) {
        LogFetchInfo all = super.read(from, isolation, bytesMax);

        int bytes = 0;
        var batches = all.records.batchIterator();
        for (int count = 0; count < READ_BATCHES_MAX && batches.hasNext(); count++) {
            bytes += batches.next().sizeInBytes();
        }

        // A copy, because the simulation keeps many answers, and a slice would keep all that was read.
        return new LogFetchInfo(recordsOf(bytesOf(all.records.slice(0, bytes))), all.startOffsetMetadata);
    }

    /** The engine ignores a value below its high watermark or above its end. Kafka's client must never give one. */
    @Override
    public void updateHighWatermark(LogOffsetMetadata given) {
        super.updateHighWatermark(given);

        if (highWatermark().offset() != given.offset()) {
            throw new IllegalArgumentException("the engine has " + highWatermark() + " after an update to " + given);
        }
    }

    @Override
    public void flush(boolean force) {
        super.flush(force);
        hasFlushed = true;
        flushedEnd = endOffset().offset();

        Assertions.assertEquals(flushedEnd, durableEnd(), "flush has returned before the sync");
    }

    public long firstUnflushedOffset() {
        return Math.min(Math.max(flushedEnd, startOffset()), endOffset().offset());
    }

    public boolean flushedSinceLastChecked() {
        boolean answer = hasFlushed;
        hasFlushed = false;
        return answer;
    }

    /** Kafka's invariants miss a loss that the other nodes repair, so this looks for it at once. */
    public void reopen() {
        long promisedEnd = durableEnd();
        Optional<ElectionState> promisedVote = votes.readElectionState();

        storage.restart();

        Assertions.assertTrue(endOffset().offset() >= promisedEnd, "a restart has lost durable records");
        Assertions.assertEquals(promisedVote, votes.readElectionState(), "a restart has lost the vote");
    }

    List<LogBatch> readBatches(long from, OptionalLong to) {
        long end = Math.min(to.orElse(Long.MAX_VALUE), endOffset().offset());
        List<LogBatch> found = new ArrayList<>();

        long next = from;
        while (next < end) {
            RecordBatch batch = super.read(next, Isolation.UNCOMMITTED, 1).records.batchIterator().next();
            next = batch.nextOffset();

            List<LogEntry> entries = new ArrayList<>();
            batch.forEach(record -> entries.add(new LogEntry(record.offset(), new SimpleRecord(record))));
            if (next <= end) {
                found.add(new LogBatch(batch.partitionLeaderEpoch(), batch.isControlBatch(), entries));
            }
        }
        return found;
    }
}
