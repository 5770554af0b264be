package org.apache.kafka.raft;

import kraftlog.TestStorages;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.utils.internals.BufferSupplier;
import org.apache.kafka.common.utils.internals.LogContext;
import org.apache.kafka.raft.internals.BatchMemoryPool;
import org.apache.kafka.raft.internals.StringSerde;
import org.apache.kafka.server.common.KRaftVersion;
import org.apache.kafka.server.common.OffsetAndEpoch;
import org.apache.kafka.snapshot.RecordsSnapshotReader;
import org.apache.kafka.snapshot.RecordsSnapshotWriter;
import org.junit.jupiter.api.Assertions;

import java.lang.reflect.Field;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Kafka's leader builds a second batch before the first one is committed, and then names the wrong time for the first one.
 * The engine's snapshot has the time of the log. The class is in Kafka's package, because it uses the helpers of Kafka's tests.
 */
public final class LateCommitCheck {
    private static final int LEADER = 0;
    private static final int FOLLOWER = 1;
    private static final Set<Integer> VOTERS = Set.of(LEADER, FOLLOWER);
    private static final KRaftVersion KRAFT_VERSION = KRaftVersion.KRAFT_VERSION_0;
    private static final long PAUSE_MS = 500;

    private LateCommitCheck() { }

    public static void main(String[] args) throws Exception {
        RaftClientTestContext leader = electedLeader();
        long timeOfFirst = leader.time.milliseconds();
        OffsetAndEpoch endOfFirst = append(leader, "a");
        leader.time.sleep(PAUSE_MS);
        append(leader, "b");

        long timeOfKafka = commit(leader, endOfFirst).appendTimestamp();
        Assertions.assertEquals(timeOfFirst + PAUSE_MS, timeOfKafka, "this Kafka does not name the time of the second batch");

        writeSnapshot(leader.log, endOfFirst, timeOfKafka);
        Assertions.assertEquals(timeOfFirst, timeOfSnapshot(leader.log));

        // A follower reads its batches from the log, so there the comparison must refuse that time.
        MockLog follower = copyOf(leader.log, endOfFirst);
        var refusal = Assertions.assertThrows(IllegalStateException.class, () -> writeSnapshot(follower, endOfFirst, timeOfKafka));
        Assertions.assertTrue(refusal.getMessage().contains("lastContainedLogTimestamp=" + timeOfKafka), refusal.getMessage());

        TestStorages.releaseAll();
        System.out.println("Kafka's leader named a time that is " + PAUSE_MS + " ms late, and the snapshot has the time of the log");
    }

    /** With a pool of buffers, as a controller has, and with a log that has all checks of the adapter. */
    private static RaftClientTestContext electedLeader() throws Exception {
        var builder = new RaftClientTestContext.Builder(LEADER, VOTERS)
            .withMemoryPool(new BatchMemoryPool(1, KafkaRaftClient.MAX_BATCH_SIZE_BYTES));
        replace(builder, "quorumStateStore", new MockQuorumStateStore());
        replace(builder, "log", logOf(LEADER));

        RaftClientTestContext leader = builder.build();
        leader.unattachedToLeader();
        leader.advanceLocalLeaderHighWatermarkToLogEndOffset();
        return leader;
    }

    private static void replace(Object owner, String name, Object value) throws ReflectiveOperationException {
        Field field = owner.getClass().getDeclaredField(name);
        field.setAccessible(true);
        field.set(owner, value);
    }

    private static MockLog logOf(int nodeId) {
        return new MockLog(new TopicPartition("metadata", 0), Uuid.METADATA_TOPIC_ID, new LogContext("[Node " + nodeId + "] "));
    }

    /** Returns the end of the new batch. */
    private static OffsetAndEpoch append(RaftClientTestContext leader, String record) throws InterruptedException {
        long end = leader.client.prepareAppend(leader.currentEpoch(), List.of(record)) + 1;
        leader.client.schedulePreparedAppend();
        leader.pollUntil(() -> leader.log.endOffset().offset() == end);
        return new OffsetAndEpoch(end, leader.currentEpoch());
    }

    /** The follower says that its log reaches to `end`. Returns the batch that the leader's listener then gets. */
    private static Batch<String> commit(RaftClientTestContext leader, OffsetAndEpoch end) throws InterruptedException {
        var follower = ReplicaKey.of(FOLLOWER, ReplicaKey.NO_DIRECTORY_ID);
        leader.deliverRequest(leader.fetchRequest(end.epoch(), follower, end.offset(), end.epoch(), 0));
        leader.pollUntil(() -> leader.listener.lastCommitOffset().orElse(-1) == end.offset() - 1);
        return leader.listener.lastCommit();
    }

    private static MockLog copyOf(MockLog leader, OffsetAndEpoch end) {
        var votes = new MockQuorumStateStore();
        MockLog follower = logOf(FOLLOWER);
        votes.writeElectionState(ElectionState.withElectedLeader(end.epoch(), LEADER, Optional.empty(), VOTERS), KRAFT_VERSION);

        while (follower.endOffset().offset() < end.offset()) {
            var fetched = leader.read(follower.endOffset().offset(), Isolation.COMMITTED, KafkaRaftClient.MAX_BATCH_SIZE_BYTES);
            follower.appendAsFollower(fetched.records, end.epoch());
        }

        follower.flush(false);
        follower.updateHighWatermark(follower.endOffset());
        return follower;
    }

    private static void writeSnapshot(MockLog log, OffsetAndEpoch id, long time) {
        var builder = new RecordsSnapshotWriter.Builder()
            .setLastContainedLogTimestamp(time)
            .setKraftVersion(KRAFT_VERSION)
            .setRawSnapshotWriter(log.createNewSnapshot(id).orElseThrow());

        try (var writer = builder.build(new StringSerde())) {
            writer.append(List.of("a"));
            writer.freeze();
        }
    }

    private static long timeOfSnapshot(MockLog log) {
        try (var reader = RecordsSnapshotReader.of(log.latestSnapshot().orElseThrow(), new StringSerde(), BufferSupplier.NO_CACHING,
            KafkaRaftClient.MAX_BATCH_SIZE_BYTES, true, new LogContext())) {
            return reader.lastContainedLogTimestamp();
        }
    }
}
