import org.apache.kafka.image.MetadataDelta;
import org.apache.kafka.image.MetadataImage;
import org.apache.kafka.image.MetadataProvenance;
import org.apache.kafka.image.writer.ImageWriterOptions;
import org.apache.kafka.image.writer.RecordListWriter;
import org.apache.kafka.server.common.ApiMessageAndVersion;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/** Replays the files of `interop-node fits` into Kafka's image, compares it with ours, and prints the number of fits. */
final class Fits {
    /** The ids of the brokers in tests/src/fit begin with 1. */
    private static final int BROKERS_MAX = 5;

    static int main(String[] args) throws Exception {
        int seed = 0;
        boolean same = true;
        for (; Files.exists(Path.of(args[0], seed + ".log")); seed++) {
            List<List<ApiMessageAndVersion>> log = batches(Path.of(args[0], seed + ".log"));
            Set<String> ours = lines(batches(Path.of(args[0], seed + ".image")).get(0));
            List<ApiMessageAndVersion> all = new ArrayList<>();
            log.forEach(all::addAll);
            // Kafka's result can depend on where a delta ends. A broker that catches up has only one.
            same &= compare("seed " + seed + ", record by record", all.stream().map(List::of).toList(), ours);
            same &= compare("seed " + seed + ", the fit as one delta", log, ours);
            same &= compare("seed " + seed + ", all as one delta", List.of(all), ours);
        }
        System.out.println(seed);
        return same ? 0 : 1;
    }

    private static boolean compare(String what, List<List<ApiMessageAndVersion>> deltas, Set<String> ours) {
        RecordListWriter writer = new RecordListWriter();
        try {
            MetadataImage image = MetadataImage.EMPTY;
            for (List<ApiMessageAndVersion> records : deltas) image = apply(image, records);
            image.write(writer, new ImageWriterOptions.Builder(image).build());
        } catch (RuntimeException cause) {
            throw new IllegalStateException(what, cause);
        }
        Set<String> kafka = lines(writer.records());
        for (String line : kafka) if (!ours.contains(line)) System.err.println(what + ": only Kafka has " + line);
        for (String line : ours) if (!kafka.contains(line)) System.err.println(what + ": only we have " + line);
        return kafka.equals(ours);
    }

    private static MetadataImage apply(MetadataImage image, List<ApiMessageAndVersion> records) {
        MetadataDelta delta = new MetadataDelta.Builder().setImage(image).build();
        records.forEach(record -> delta.replay(record.message()));
        // A broker asks this for each delta.
        for (int broker = 1; broker <= BROKERS_MAX && delta.topicsDelta() != null; broker++) delta.topicsDelta().localChanges(broker);
        return delta.apply(MetadataProvenance.EMPTY);
    }

    private static Set<String> lines(List<ApiMessageAndVersion> records) {
        Set<String> lines = new TreeSet<>();
        records.forEach(record -> lines.add(record.toString()));
        return lines;
    }

    private static List<List<ApiMessageAndVersion>> batches(Path file) throws Exception {
        List<List<ApiMessageAndVersion>> all = new ArrayList<>();
        Images.batches(Files.readAllBytes(file)).forEach(batch -> all.add(batch.records()));
        return all;
    }
}
