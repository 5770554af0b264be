import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.config.AbstractConfig;
import org.apache.kafka.common.metadata.BeginTransactionRecord;
import org.apache.kafka.common.metadata.EndTransactionRecord;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.MutableRecordBatch;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.internals.BufferSupplier;
import org.apache.kafka.common.utils.internals.LogContext;
import org.apache.kafka.metadata.MetadataRecordSerde;
import org.apache.kafka.metadata.bootstrap.BootstrapMetadata;
import org.apache.kafka.metadata.properties.MetaProperties;
import org.apache.kafka.metadata.properties.MetaPropertiesEnsemble;
import org.apache.kafka.metadata.properties.MetaPropertiesVersion;
import org.apache.kafka.raft.MetadataLogConfig;
import org.apache.kafka.raft.internals.BatchAccumulator;
import org.apache.kafka.raft.internals.BatchMemoryPool;
import org.apache.kafka.raft.internals.KafkaRaftLog;
import org.apache.kafka.server.common.ApiMessageAndVersion;
import org.apache.kafka.server.common.OffsetAndEpoch;
import org.apache.kafka.server.util.KafkaScheduler;
import org.apache.kafka.snapshot.FileRawSnapshotReader;
import org.apache.kafka.snapshot.RecordsSnapshotReader;
import org.apache.kafka.snapshot.Snapshots;

/**
 * Kafka's own classes. Each line of the input is a command, with tabs between its words. DIR is an empty directory. The answer has the
 * nanoseconds of one operation: its time, its CPU time, and for appends the p99.
 *
 * <pre>
 * ready                                   answers when the program has started
 * append DIR HEX WARM_UP_MS MEASURED_MS   appends this batch to a new log, with a flush after each append
 * swap DIR NUMBER                         replaces meta.properties in this number of directories
 * bootstrap DIR FILE                      appends the records of a checkpoint to a new log, as one transaction
 * load DIR FILE                           reads a snapshot with typed records; an operation is a record
 * </pre>
 */
public class KafkaPeer {
    static final int EPOCH = 1;
    static final int BATCH_BYTES_MAX = 8 * 1024 * 1024;
    /** A controller divides a transaction into writes of this number of records. */
    static final int WRITE_RECORDS_MAX = 10_000;
    static final KafkaScheduler SCHEDULER = new KafkaScheduler(1);

    interface Work {
        /** Returns the number of operations. */
        long run() throws Exception;
    }

    public static void main(String[] args) throws Exception {
        SCHEDULER.startup();

        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            System.out.println(line.equals("ready") ? line : answer(line.split("\t")));
        }
        System.exit(0);
    }

    static String answer(String[] words) throws Exception {
        Path dir = Path.of(words[1]);
        return switch (words[0]) {
            case "append" -> append(dir, HexFormat.of().parseHex(words[2]), Long.parseLong(words[3]), Long.parseLong(words[4]));
            case "swap" -> swap(dir, Integer.parseInt(words[2]));
            case "bootstrap" -> bootstrap(dir, Path.of(words[2]));
            case "load" -> timed(() -> read(Path.of(words[2]), records -> { }));
            default -> throw new IllegalArgumentException("unknown command " + words[0]);
        };
    }

    static String append(Path dir, byte[] batch, long warmUpMs, long measuredMs) throws Exception {
        try (KafkaRaftLog log = newLog(dir)) {
            appendFor(log, batch, warmUpMs, new ArrayList<>());

            List<Long> nanos = new ArrayList<>();
            String times = timed(() -> appendFor(log, batch, measuredMs, nanos));

            Collections.sort(nanos);
            return times + " " + nanos.get(nanos.size() * 99 / 100);
        }
    }

    /** Adds the duration of each append to the list, and returns their number. */
    static long appendFor(KafkaRaftLog log, byte[] bytes, long millis, List<Long> nanos) {
        long begun = System.nanoTime();
        long end = begun + millis * 1_000_000;

        while (begun < end) {
            MemoryRecords records = MemoryRecords.readableRecords(ByteBuffer.wrap(bytes.clone()));
            long next = log.endOffset().offset();
            for (MutableRecordBatch batch : records.batches()) {
                batch.setLastOffset(next + batch.lastOffset() - batch.baseOffset());
            }
            log.appendAsLeader(records, EPOCH);
            log.flush(false);

            long now = System.nanoTime();
            nanos.add(now - begun);
            begun = now;
        }
        return nanos.size();
    }

    /** Kafka cannot learn a cluster id. It replaces the files in this way when it adds the missing ids of directories. */
    static String swap(Path base, int dirs) throws Exception {
        MetaProperties old = new MetaProperties.Builder()
            .setVersion(MetaPropertiesVersion.V1).setClusterId("Jk01gj4RQRegVl2GLqYuTg").setNodeId(1).build();
        MetaPropertiesEnsemble.Copier first = new MetaPropertiesEnsemble.Copier(MetaPropertiesEnsemble.EMPTY);
        for (int number = 0; number < dirs; number++) {
            first.setLogDirProps(Files.createDirectory(base.resolve("" + number)).toString(), old);
        }
        first.writeLogDirChanges();

        MetaPropertiesEnsemble.Copier second = new MetaPropertiesEnsemble.Copier(first.copy());
        for (String dir : first.logDirProps().keySet()) {
            second.setLogDirProps(dir, new MetaProperties.Builder(old).setDirectoryId(Uuid.randomUuid()).build());
        }
        return timed(() -> {
            second.writeLogDirChanges();
            return 1;
        });
    }

    /** The way of the records from the checkpoint to the log. A controller would also apply each one to its state. */
    static String bootstrap(Path dir, Path checkpoint) throws Exception {
        try (KafkaRaftLog log = newLog(dir)) {
            return timed(() -> {
                List<ApiMessageAndVersion> records = new ArrayList<>();
                read(checkpoint, records::addAll);

                List<ApiMessageAndVersion> transaction = new ArrayList<>();
                transaction.add(new ApiMessageAndVersion(new BeginTransactionRecord().setName("Bootstrap records"), (short) 0));
                transaction.addAll(BootstrapMetadata.fromRecords(records, "bootstrap").records());
                transaction.add(new ApiMessageAndVersion(new EndTransactionRecord(), (short) 0));

                appendAll(log, transaction);
                log.flush(false);
                return 1;
            });
        } finally {
            // Otherwise the collector would run during the turn of the other side.
            System.gc();
        }
    }

    static void appendAll(KafkaRaftLog log, List<ApiMessageAndVersion> records) {
        int lingerMs = 0;
        int batchesMax = 10;

        try (BatchAccumulator<ApiMessageAndVersion> accumulator = new BatchAccumulator<>(
                EPOCH, 0, lingerMs, BATCH_BYTES_MAX, batchesMax, new BatchMemoryPool(batchesMax, BATCH_BYTES_MAX), Time.SYSTEM,
                Compression.NONE, MetadataRecordSerde.INSTANCE)) {
            for (int from = 0; from < records.size(); from += WRITE_RECORDS_MAX) {
                accumulator.append(EPOCH, records.subList(from, Math.min(from + WRITE_RECORDS_MAX, records.size())), false);
                for (BatchAccumulator.CompletedBatch<ApiMessageAndVersion> batch : accumulator.drain()) {
                    log.appendAsLeader(batch.data, EPOCH);
                    batch.release();
                }
            }
        }

        if (log.endOffset().offset() != records.size()) {
            throw new IllegalStateException("the log has " + log.endOffset().offset() + " of " + records.size() + " records");
        }
    }

    /** Returns the number of records. */
    static long read(Path file, Consumer<List<ApiMessageAndVersion>> visit) {
        OffsetAndEpoch id = Snapshots.parse(file).get().snapshotId();
        long count = 0;

        try (RecordsSnapshotReader<ApiMessageAndVersion> reader = RecordsSnapshotReader.of(
                FileRawSnapshotReader.open(file.getParent(), id), MetadataRecordSerde.INSTANCE, BufferSupplier.create(),
                BATCH_BYTES_MAX, true, new LogContext())) {
            while (reader.hasNext()) {
                List<ApiMessageAndVersion> records = reader.next().records();
                visit.accept(records);
                count += records.size();
            }
        }
        return count;
    }

    static KafkaRaftLog newLog(Path base) throws Exception {
        Path dir = Files.createDirectory(base.resolve("__cluster_metadata-0"));
        MetadataLogConfig config = new MetadataLogConfig(new AbstractConfig(MetadataLogConfig.CONFIG_DEF, Map.of(), false));
        KafkaRaftLog log = KafkaRaftLog.createLog(
            new TopicPartition("__cluster_metadata", 0), new Uuid(0, 1), dir.toFile(), Time.SYSTEM, SCHEDULER, config, 1);

        log.initializeLeaderEpoch(EPOCH);
        return log;
    }

    static String timed(Work work) throws Exception {
        long cpuBefore = cpuNanos();
        long begun = System.nanoTime();
        long operations = work.run();
        long wall = System.nanoTime() - begun;

        // The CPU time moves in steps of 10 ms, so it says nothing about short work.
        long cpu = wall < 200_000_000 ? 0 : cpuNanos() - cpuBefore;
        return wall / operations + " " + cpu / operations;
    }

    static long cpuNanos() {
        return ProcessHandle.current().info().totalCpuDuration().orElseThrow().toNanos();
    }
}
