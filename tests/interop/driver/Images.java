import org.apache.kafka.common.metadata.ClientQuotaRecord;
import org.apache.kafka.common.metadata.MetadataRecordType;
import org.apache.kafka.common.metadata.RegisterBrokerRecord;
import org.apache.kafka.common.metadata.RegisterControllerRecord;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.ObjectSerializationCache;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.image.MetadataDelta;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.image.MetadataProvenance;
import org.apache.kafka.image.writer.ImageWriterOptions;
import org.apache.kafka.image.writer.RecordListWriter;
import org.apache.kafka.metadata.MetadataRecordSerde;
import org.apache.kafka.raft.Batch;
import org.apache.kafka.server.common.ApiMessageAndVersion;
import org.apache.kafka.server.common.MetadataVersion;

import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.zip.CRC32C;

/** Replays the files of `interop-node histories` into Kafka's image, and prints the lines of tests/src/image/digest.rs. */
final class Images {
    /** Parts of Kafka's messages, in the order of their bits. */
    private static final List<String> LOSSES = List.of("isMigratingZkBroker", "online log directories", "cordoned log directories",
        "controller registration", "directory assignment", "ScramImage", "DelegationTokenImage");

    static int main(String[] args) throws Exception {
        for (int seed = 0; Files.exists(Path.of(args[0], seed + ".log")); seed++) {
            print(seed, Files.readAllBytes(Path.of(args[0], seed + ".log")), Files.readAllBytes(Path.of(args[0], seed + ".conflicts")));
        }
        return 0;
    }

    private static void print(int seed, byte[] log, byte[] conflicts) {
        List<MetadataImage> beforeOffset = new ArrayList<>();
        MetadataImage latest = MetadataImage.EMPTY, beforeTransaction = null;
        int own = 0, other = 0, lost = 0, step = seed;
        for (Batch<ApiMessageAndVersion> batch : batches(log)) {
            for (ApiMessageAndVersion record : batch.records()) {
                beforeOffset.add(latest);
                switch (MetadataRecordType.fromId(record.message().apiKey())) {
                    case BEGIN_TRANSACTION_RECORD -> beforeTransaction = latest;
                    case END_TRANSACTION_RECORD -> beforeTransaction = null;
                    case ABORT_TRANSACTION_RECORD -> {
                        latest = beforeTransaction;
                        beforeTransaction = null;
                    }
                    default -> latest = apply(latest, record);
                }
            }
            MetadataImage image = beforeTransaction == null ? latest : beforeTransaction;
            own = own * 31 + sum(image, new ImageWriterOptions.Builder(image));

            MetadataVersion version = MetadataVersion.fromFeatureLevel((short) (7 + step++ % 28));
            int[] bits = {0};
            ImageWriterOptions.Builder options = new ImageWriterOptions.Builder(image).setMetadataVersion(version)
                .setLossHandler(loss -> bits[0] |= bit(loss.loss()));
            // Otherwise Kafka creates records that it cannot encode.
            if (!version.isElrSupported()) options.setEligibleLeaderReplicasEnabled(false);
            other = other * 31 + sum(image, options);
            lost = lost * 31 + bits[0];
        }
        int refused = 0;
        for (Batch<ApiMessageAndVersion> batch : batches(conflicts)) {
            MetadataImage image = beforeOffset.get((int) batch.baseOffset());
            ApiMessageAndVersion record = batch.records().get(0);
            try {
                apply(image, record);
                System.err.println("seed " + seed + ", offset " + batch.baseOffset() + ": Kafka accepts " + record);
            } catch (RuntimeException expected) {
                refused++;
            }
        }
        System.out.printf("seed=%d log=%08x refused=%d own=%08x other=%08x lost=%08x%n", seed, crc(log), refused, own, other, lost);
    }

    /** Each record has a delta of its own, because Kafka's result can depend on where a delta ends (docs/differences.md). */
    private static MetadataImage apply(MetadataImage image, ApiMessageAndVersion record) {
        MetadataDelta delta = new MetadataDelta.Builder().setImage(image).build();
        delta.replay(record.message());
        return delta.apply(MetadataProvenance.EMPTY);
    }

    private static int sum(MetadataImage image, ImageWriterOptions.Builder options) {
        RecordListWriter writer = new RecordListWriter();
        image.write(writer, options.build());
        int sum = 0, group = -1;
        for (ApiMessageAndVersion record : writer.records()) {
            sortLists(record.message());
            ObjectSerializationCache cache = new ObjectSerializationCache();
            ByteBuffer bytes = ByteBuffer.allocate(MetadataRecordSerde.INSTANCE.recordSize(record, cache));
            MetadataRecordSerde.INSTANCE.write(record, cache, new ByteBufferAccessor(bytes));
            int apiKey = record.message().apiKey();
            if (apiKey == MetadataRecordType.PARTITION_RECORD.id()) apiKey = MetadataRecordType.TOPIC_RECORD.id();
            sum = (apiKey == group ? sum : sum * 31) + crc(bytes.array());
            group = apiKey;
        }
        return sum;
    }

    /** Kafka writes these lists in hash order. */
    static void sortLists(ApiMessage message) {
        if (message instanceof RegisterBrokerRecord broker) {
            broker.endPoints().sort(Comparator.comparing(point -> point.name()));
            broker.features().sort(Comparator.comparing(feature -> feature.name()));
        } else if (message instanceof RegisterControllerRecord controller) {
            controller.endPoints().sort(Comparator.comparing(point -> point.name()));
            controller.features().sort(Comparator.comparing(feature -> feature.name()));
        } else if (message instanceof ClientQuotaRecord quota) {
            quota.entity().sort(Comparator.comparing(part -> part.entityType()));
        }
    }

    private static int bit(String loss) {
        for (int index = 0; index < LOSSES.size(); index++) if (loss.contains(LOSSES.get(index))) return 1 << index;
        throw new IllegalStateException("unknown loss: " + loss);
    }

    static Iterable<Batch<ApiMessageAndVersion>> batches(byte[] bytes) {
        return () -> Compat.iterator(MemoryRecords.readableRecords(ByteBuffer.wrap(bytes)));
    }

    private static int crc(byte[] bytes) {
        CRC32C crc = new CRC32C();
        crc.update(bytes);
        return (int) crc.getValue();
    }
}
