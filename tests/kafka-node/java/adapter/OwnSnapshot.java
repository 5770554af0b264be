package kraftlog;

import org.apache.kafka.common.message.SnapshotHeaderRecord;
import org.apache.kafka.common.message.VotersRecord;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.record.internal.Records;
import org.apache.kafka.raft.ControlRecord;
import org.apache.kafka.server.common.OffsetAndEpoch;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/** A snapshot of this node's state. Each part is one batch. The control batches are only compared with those of the engine. */
final class OwnSnapshot extends UnfinishedSnapshot {
    private final EngineLog log;
    private final List<ApiMessage> ofKafka = new ArrayList<>();

    OwnSnapshot(EngineLog log, OffsetAndEpoch id, long handle) {
        super(id, handle);
        this.log = log;
    }

    @Override
    void write(byte[] batch) {
        List<ApiMessage> control = controlRecords(EngineLog.recordsOf(batch));
        if (control.isEmpty()) {
            super.write(batch);
        } else {
            ofKafka.addAll(control);
        }
    }

    @Override
    void published() {
        log.timeOfOwnBatch(snapshotId()).ifPresent(this::expectTime);

        // A snapshot from the leader may have replaced it already.
        StoredSnapshot.read(log.handle(), snapshotId())
            .ifPresent(stored -> log.compareControlRecords(snapshotId(), describe(ofKafka), describe(controlRecords(stored))));
    }

    /**
     * At the commit of a batch, Kafka's leader reads its time from a buffer that it has already released. So it may name the time of
     * a later batch, as `LateCommitCheck` shows. The time that counts is the one that the batch had when Kafka appended it.
     */
    private void expectTime(long time) {
        for (ApiMessage message : ofKafka) {
            if (message instanceof SnapshotHeaderRecord header) {
                header.setLastContainedLogTimestamp(time);
            }
        }
    }

    private static List<ApiMessage> controlRecords(Records records) {
        List<ApiMessage> found = new ArrayList<>();
        for (RecordBatch batch : records.batches()) {
            if (batch.isControlBatch()) {
                batch.forEach(record -> found.add(ControlRecord.of(record.key(), record.value()).message()));
            }
        }
        return found;
    }

    private static List<String> describe(List<ApiMessage> messages) {
        for (ApiMessage message : messages) {
            // Kafka writes them in hash order, which differs from one JVM to the next.
            if (message instanceof VotersRecord record) {
                record.voters().sort(Comparator.comparingInt(VotersRecord.Voter::voterId));
            }
        }
        return messages.stream().map(ApiMessage::toString).toList();
    }
}
