import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.record.internal.Record;
import org.apache.kafka.common.record.internal.RecordBatch;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** A folder with one file for each batch and each snapshot that `Proxy` has sent, and the comparison of log directories with it. */
final class Sent {
    private final Path folder;

    Sent(Path folder) { this.folder = folder; }

    /**
     * Arguments: SENT UPGRADE_OFFSET END_OFFSET DIR... Up to the end offset, each directory must have the batches and snapshots that were sent,
     * without a gap. Only before the upgrade may a snapshot be another one, which the observer has written. Prints a line for each directory.
     */
    static int main(String[] args) throws IOException {
        Sent sent = new Sent(Path.of(args[0]));
        long upgradeOffset = Long.parseLong(args[1]), endOffset = Long.parseLong(args[2]);
        try {
            for (int i = 3; i < args.length; i++) {
                System.out.println(sent.compare(Path.of(args[i], "__cluster_metadata-0"), upgradeOffset, endOffset));
            }
            return 0;
        } catch (IllegalStateException e) {
            System.out.println(e.getMessage());
            return 1;
        }
    }

    void addBatch(RecordBatch batch, byte[] bytes) {
        write(fileOf(batch), bytes);
    }

    void addSnapshot(long endOffset, int epoch, byte[] bytes) {
        write(folder.resolve(String.format("%020d-%010d.checkpoint", endOffset, epoch)), bytes);
    }

    private String compare(Path log, long upgradeOffset, long endOffset) throws IOException {
        Count inSnapshots = new Count(), inLog = new Count();
        long start = -1;
        for (Path snapshot : files(log, ".checkpoint")) {
            long end = offsetInName(snapshot);
            if (start < 0) start = end;
            if (end <= upgradeOffset) continue;

            byte[] bytes = Files.readAllBytes(snapshot);
            require(hasBytes(folder.resolve(snapshot.getFileName()), bytes), snapshot + " is not a snapshot that the proxy has sent");
            for (RecordBatch batch : batches(bytes)) inSnapshots.add(batch);
        }

        start = Math.max(start, 0);
        long next = start;
        for (Path segment : files(log, ".log")) {
            for (RecordBatch batch : batches(Files.readAllBytes(segment))) {
                if (batch.nextOffset() <= start || batch.baseOffset() >= endOffset) continue;

                require(batch.baseOffset() == next, segment + " lacks offset " + next);
                require(hasBytes(fileOf(batch), NewerRecords.bytes(batch)), segment + " has other bytes than the proxy has sent at offset " + next);
                inLog.add(batch);
                next = batch.nextOffset();
            }
        }
        return "offsets " + start + " to " + next + "; snapshot: " + inSnapshots + "; log: " + inLog;
    }

    private Path fileOf(RecordBatch batch) {
        return folder.resolve(String.format("%020d-%010d.batch", batch.baseOffset(), batch.partitionLeaderEpoch()));
    }

    private static Iterable<? extends RecordBatch> batches(byte[] bytes) {
        return MemoryRecords.readableRecords(ByteBuffer.wrap(bytes)).batches();
    }

    private static List<Path> files(Path log, String suffix) throws IOException {
        try (Stream<Path> all = Files.list(log)) {
            return all.filter(file -> file.getFileName().toString().matches("[0-9-]+\\" + suffix)).sorted().toList();
        }
    }

    private static long offsetInName(Path file) {
        return Long.parseLong(file.getFileName().toString().substring(0, 20));
    }

    private static boolean hasBytes(Path file, byte[] bytes) throws IOException {
        return Files.exists(file) && Arrays.equals(Files.readAllBytes(file), bytes);
    }

    private static void require(boolean holds, String difference) {
        if (!holds) throw new IllegalStateException(difference);
    }

    /** The error is unchecked, so that the proxy does not take it for the end of a connection. */
    private static void write(Path file, byte[] bytes) {
        try {
            Files.write(file, bytes);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** The bytes of some batches, and their records that Kafka 4.4 does not fully know. */
    private static final class Count {
        private final Map<NewerRecords.Unknown, Integer> records = new EnumMap<>(NewerRecords.Unknown.class);
        private long bytes = 0;

        void add(RecordBatch batch) {
            batch.ensureValid();
            bytes += batch.sizeInBytes();
            if (batch.isControlBatch()) return;

            for (Record record : batch) records.merge(NewerRecords.unknownIn(record), 1, Integer::sum);
        }

        @Override
        public String toString() {
            return bytes + " bytes, " + records.getOrDefault(NewerRecords.Unknown.TYPE, 0) + " types, "
                + records.getOrDefault(NewerRecords.Unknown.VERSION, 0) + " versions, " + records.getOrDefault(NewerRecords.Unknown.TAG, 0) + " tags";
        }
    }
}
