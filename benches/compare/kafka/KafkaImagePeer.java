import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Comparator;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.metadata.PartitionChangeRecord;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.utils.internals.BufferSupplier;
import org.apache.kafka.common.utils.internals.LogContext;
import org.apache.kafka.image.MetadataDelta;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.image.MetadataProvenance;
import org.apache.kafka.image.TopicImage;
import org.apache.kafka.metadata.MetadataRecordSerde;
import org.apache.kafka.server.common.ApiMessageAndVersion;
import org.apache.kafka.server.common.OffsetAndEpoch;
import org.apache.kafka.snapshot.FileRawSnapshotReader;
import org.apache.kafka.snapshot.RecordsSnapshotReader;
import org.apache.kafka.snapshot.Snapshots;

/**
 * Kafka's metadata image. Each line of the input has a checkpoint, a tab, and a log, which it measures as src/image/run.rs does.
 * For a line without a log, it measures only the load.
 */
public class KafkaImagePeer {
    static final int CHANGES = 100_000;

    public static void main(String[] args) throws Exception {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String files; (files = input.readLine()) != null; ) {
            String[] paths = files.split("\t");
            String line = measure(Path.of(paths[0]), paths.length > 1 ? Path.of(paths[1]) : null);
            // No collection may run while the other side is measured.
            System.gc();
            System.out.println(line);
        }
    }

    static String measure(Path file, Path log) throws Exception {
        long before = heap(), begun = System.nanoTime();
        MetadataImage image = load(file);
        double load = (System.nanoTime() - begun) / 1e9;
        long bytes = heap() - before;
        long partitions = image.topics().topicsById().values().stream().mapToLong(topic -> topic.partitions().size()).sum();
        if (log == null) {
            return "partitions=" + partitions + " load=" + load;
        }

        begun = System.nanoTime();
        MetadataImage replayed = replay(image, log);
        double replay = (System.nanoTime() - begun) / 1e9;
        long sum = replayed.topics().topicsById().values().stream().flatMap(topic -> topic.partitions().values().stream())
            .mapToLong(one -> Arrays.stream(one.isr).sum() + one.leader + one.leaderEpoch + one.partitionEpoch).sum();
        Uuid[] ids = image.topics().topicsById().values().stream()
            .sorted(Comparator.comparing(TopicImage::name)).map(TopicImage::id).toArray(Uuid[]::new);
        begun = System.nanoTime();
        for (int change = 0; change < CHANGES; change++) {
            MetadataDelta delta = new MetadataDelta.Builder().setImage(image).build();
            delta.replay(new PartitionChangeRecord().setTopicId(ids[change % ids.length]).setPartitionId(0).setLeader(change % 3));
            image = delta.apply(new MetadataProvenance(image.offset() + 1, 1, 0, true));
        }
        double change = (System.nanoTime() - begun) / 1e9 / CHANGES;
        return "partitions=" + partitions + " load=" + load + " bytes=" + bytes + " replay=" + replay + " sum=" + sum + " change=" + change;
    }

    /** One delta for all batches, as Kafka's loader has when it catches up. */
    static MetadataImage replay(MetadataImage image, Path log) throws Exception {
        MetadataDelta delta = new MetadataDelta.Builder().setImage(image).build();
        long offset = image.offset();
        for (var batch : MemoryRecords.readableRecords(ByteBuffer.wrap(Files.readAllBytes(log))).batches()) {
            batch.ensureValid();
            for (var record : batch) {
                delta.replay(MetadataRecordSerde.INSTANCE.read(new ByteBufferAccessor(record.value()), record.valueSize()).message());
            }
            offset = batch.lastOffset();
        }
        return delta.apply(new MetadataProvenance(offset, 1, 0, true));
    }

    static MetadataImage load(Path file) {
        OffsetAndEpoch id = Snapshots.parse(file).get().snapshotId();
        MetadataDelta delta = new MetadataDelta.Builder().setImage(MetadataImage.EMPTY).build();
        try (RecordsSnapshotReader<ApiMessageAndVersion> reader = RecordsSnapshotReader.of(
                FileRawSnapshotReader.open(file.getParent(), id), MetadataRecordSerde.INSTANCE, BufferSupplier.create(),
                8 << 20, true, new LogContext())) {
            reader.forEachRemaining(batch -> batch.forEach(record -> delta.replay(record.message())));
        }
        delta.finishSnapshot();
        return delta.apply(new MetadataProvenance(id.offset() - 1, id.epoch(), 0, true));
    }

    static long heap() {
        System.gc();
        return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
    }
}
