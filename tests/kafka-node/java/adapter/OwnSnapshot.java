package kraftlog;

import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.record.internal.Records;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.server.common.OffsetAndEpoch;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HexFormat;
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
                batch.forEach(record -> found.add(hex(record.key()) + "=" + hex(record.value())));
            }
        }
        return found;
    }

    private static String hex(ByteBuffer bytes) {
        return HexFormat.of().formatHex(Utils.toArray(bytes));
    }
}
