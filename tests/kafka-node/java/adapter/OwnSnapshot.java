package kraftlog;

import org.apache.kafka.common.message.VotersRecord;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.record.internal.Records;
import org.apache.kafka.raft.ControlRecord;
import org.apache.kafka.server.common.OffsetAndEpoch;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/** A snapshot of this node's state. Each part is one batch. The control batches are only compared with those of the engine. */
final class OwnSnapshot extends UnfinishedSnapshot {
    private final EngineLog log;
    private final List<String> ofKafka = new ArrayList<>();

    OwnSnapshot(EngineLog log, OffsetAndEpoch id, long handle) {
        super(id, handle);
        this.log = log;
    }

    @Override
    void write(byte[] batch) {
        List<String> control = controlRecords(EngineLog.recordsOf(batch));
        if (control.isEmpty()) {
            super.write(batch);
        } else {
            ofKafka.addAll(control);
        }
    }

    @Override
    void published() {
        // A snapshot from the leader may have replaced it already.
        StoredSnapshot.read(log.handle(), snapshotId())
            .ifPresent(stored -> log.compareControlRecords(snapshotId(), ofKafka, controlRecords(stored)));
    }

    private static List<String> controlRecords(Records records) {
        List<String> found = new ArrayList<>();
        for (RecordBatch batch : records.batches()) {
            if (batch.isControlBatch()) {
                batch.forEach(record -> found.add(describe(record.key(), record.value())));
            }
        }
        return found;
    }

    private static String describe(ByteBuffer key, ByteBuffer value) {
        ApiMessage message = ControlRecord.of(key, value).message();

        // Kafka writes them in hash order, which differs from one JVM to the next.
        if (message instanceof VotersRecord record) {
            record.voters().sort(Comparator.comparingInt(VotersRecord.Voter::voterId));
        }
        return message.toString();
    }
}
