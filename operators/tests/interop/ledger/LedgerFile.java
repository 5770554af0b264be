import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** The acknowledged records in a file, for a cluster that starts later on copies of the disks. Each line is `TOPIC-PARTITION OFFSET VALUE`. */
record LedgerFile(Cluster cluster, Ledger ledger, Producers producers, Consumers consumers) {
    /** Replaces the file in one step. */
    void write(Path file, Collection<String> topics) throws Exception {
        List<String> lines = new ArrayList<>();
        for (String topic : topics)
            for (Ledger.Entry entry : ledger.required(topic)) lines.add(line(topic, entry));
        Files.move(Files.write(Path.of(file + ".new"), lines), file, StandardCopyOption.ATOMIC_MOVE);
    }

    /** Returns `keeps all 20 records`, or `loses 5 of 20 records: orders-0 orders-1`. */
    String countKept(Path file) throws Exception {
        List<String> required = Files.readAllLines(file);
        Set<String> missing = new HashSet<>(required);
        consumers.readPartitions(writeToAllPartitions()).forEach((topic, read) -> read.forEach(entry -> missing.remove(line(topic, entry))));
        if (missing.isEmpty()) return "keeps all " + required.size() + " records";

        List<String> partitions = missing.stream().map(line -> line.split(" ")[0]).distinct().sorted().toList();
        return "loses " + missing.size() + " of " + required.size() + " records: " + String.join(" ", partitions);
    }

    /** After a start, a high watermark can lag. When a new record is acknowledged, a consumer sees all earlier ones. */
    private List<TopicPartition> writeToAllPartitions() throws Exception {
        List<TopicPartition> partitions = new ArrayList<>();
        try (var producer = producers.open("enable.idempotence", false, "linger.ms", 0)) {
            for (TopicDescription topic : cluster.describeAll()) {
                for (int i = 0; i < topic.partitions().size(); i++) {
                    producer.send(new ProducerRecord<>(topic.name(), i, null, "last")).get();
                    partitions.add(new TopicPartition(topic.name(), i));
                }
            }
        }
        return partitions;
    }

    private static String line(String topic, Ledger.Entry entry) { return topic + "-" + entry.partition() + " " + entry.offset() + " " + entry.value(); }
}
