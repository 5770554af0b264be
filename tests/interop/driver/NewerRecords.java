import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.metadata.NoOpRecord;
import org.apache.kafka.common.metadata.PartitionRecord;
import org.apache.kafka.common.metadata.TopicRecord;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.ObjectSerializationCache;
import org.apache.kafka.common.protocol.types.RawTaggedField;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.MemoryRecordsBuilder;
import org.apache.kafka.common.record.internal.MutableRecordBatch;
import org.apache.kafka.common.record.internal.Record;
import org.apache.kafka.common.record.internal.RecordBatch;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.metadata.MetadataRecordSerde;
import org.apache.kafka.server.common.ApiMessageAndVersion;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/** Changes metadata batches into those that a newer Kafka could write. The same batch always gives the same bytes. */
final class NewerRecords {
    /** What a record has that Kafka 4.4 does not know. */
    enum Unknown { NOTHING, TYPE, VERSION, TAG }

    private static final int TAG = 100;
    // The value of a record begins with three varints: the version of this frame, the type, and the version of the type.
    private static final byte FRAME = 1, UNKNOWN_TYPE = 120, UNKNOWN_VERSION = 99;
    private static final MetadataRecordSerde SERDE = new MetadataRecordSerde();

    private final boolean addsOnlyTags;

    NewerRecords(boolean addsOnlyTags) { this.addsOnlyTags = addsOnlyTags; }

    /** The offsets of a log must stay, so unknown records take the place of some NoOpRecords. */
    byte[] logBatch(RecordBatch batch) {
        if (batch.isControlBatch()) return bytes(batch);

        MemoryRecordsBuilder builder = builder(batch, batch.baseOffset());
        for (Record record : batch) {
            ApiMessageAndVersion message = parse(record.value());
            boolean isReplaced = !addsOnlyTags && message.message() instanceof NoOpRecord && record.offset() % 3 != 0;
            byte[] value = isReplaced ? unknownRecord(record.offset()) : withTag(message, record.offset());
            builder.append(record.timestamp(), null, value);
        }
        return Utils.toArray(builder.build().buffer());
    }

    /** An unknown record follows each TopicRecord, so the later offsets inside the snapshot move. */
    byte[] snapshot(byte[] original) {
        ByteArrayOutputStream result = new ByteArrayOutputStream();
        long nextOffset = 0;
        for (MutableRecordBatch batch : MemoryRecords.readableRecords(ByteBuffer.wrap(original.clone())).batches()) {
            if (batch.isControlBatch()) {
                nextOffset += batch.countOrNull();
                batch.setLastOffset(nextOffset - 1);
                result.writeBytes(bytes(batch));
                continue;
            }

            MemoryRecordsBuilder builder = builder(batch, nextOffset);
            for (Record record : batch) {
                ApiMessageAndVersion message = parse(record.value());
                builder.append(record.timestamp(), null, withTag(message, record.offset()));
                if (!addsOnlyTags && message.message() instanceof TopicRecord) {
                    builder.append(record.timestamp(), null, unknownRecord(record.offset()));
                }
            }
            nextOffset += builder.numRecords();
            result.writeBytes(Utils.toArray(builder.build().buffer()));
        }
        return result.toByteArray();
    }

    static Unknown unknownIn(Record record) {
        ByteBuffer value = record.value().slice();
        if (value.get(1) == UNKNOWN_TYPE) return Unknown.TYPE;
        if (value.get(2) == UNKNOWN_VERSION) return Unknown.VERSION;
        return parse(value).message().unknownTaggedFields().isEmpty() ? Unknown.NOTHING : Unknown.TAG;
    }

    static byte[] bytes(RecordBatch batch) {
        ByteBuffer buffer = ByteBuffer.allocate(batch.sizeInBytes());
        batch.writeTo(buffer);
        return buffer.array();
    }

    private static MemoryRecordsBuilder builder(RecordBatch batch, long baseOffset) {
        return MemoryRecords.builder(ByteBuffer.allocate(batch.sizeInBytes()), batch.magic(), Compression.NONE, TimestampType.CREATE_TIME,
            baseOffset, RecordBatch.NO_TIMESTAMP, batch.partitionLeaderEpoch());
    }

    private static byte[] unknownRecord(long offset) {
        byte type = offset % 2 == 0 ? UNKNOWN_TYPE : (byte) new NoOpRecord().apiKey();
        byte version = offset % 2 == 0 ? 0 : UNKNOWN_VERSION;
        byte[] content = content(offset);
        return ByteBuffer.allocate(3 + content.length).put(FRAME).put(type).put(version).put(content).array();
    }

    /** Each PartitionRecord gets a tag, and every third of the other records. */
    private static byte[] withTag(ApiMessageAndVersion message, long offset) {
        if (message.message() instanceof PartitionRecord || offset % 3 == 0) {
            message.message().unknownTaggedFields().add(new RawTaggedField(TAG, content(offset)));
        }

        ObjectSerializationCache cache = new ObjectSerializationCache();
        ByteBuffer value = ByteBuffer.allocate(SERDE.recordSize(message, cache));
        SERDE.write(message, cache, new ByteBufferAccessor(value));
        return value.array();
    }

    private static byte[] content(long offset) {
        return ("newer-" + offset).getBytes(StandardCharsets.UTF_8);
    }

    private static ApiMessageAndVersion parse(ByteBuffer value) {
        return SERDE.read(new ByteBufferAccessor(value.duplicate()), value.remaining());
    }
}
