import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** Reads the topics and the offsets of groups, and compares them with the ledger. */
final class Consumers {
    private static final Duration POLL = Duration.ofMillis(100);

    private final Cluster cluster;
    private final Ledger ledger;
    private final Map<String, Map<TopicPartition, Long>> committed = new TreeMap<>();

    Consumers(Cluster cluster, Ledger ledger) {
        this.cluster = cluster;
        this.ledger = ledger;
    }

    static Ledger.Entry entry(ConsumerRecord<String, String> record) {
        return new Ledger.Entry(record.partition(), record.offset(), record.key(), record.value());
    }

    /** A consumer with these pairs of key and value. */
    KafkaConsumer<String, String> open(Object... more) {
        Map<String, Object> settings = cluster.settings(more);
        settings.putAll(Map.of("enable.auto.commit", false, "fetch.max.wait.ms", 50, "max.poll.records", 100_000));
        return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    }

    /** A member joins the group, and commits the offsets after the acknowledged records. */
    void commit(String group, String topic) throws Exception {
        Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
        for (TopicPartition partition : ledger.partitions(List.of(topic))) offsets.put(partition, new OffsetAndMetadata(ledger.end(partition)));
        try (KafkaConsumer<String, String> consumer = open("group.id", group)) {
            consumer.subscribe(List.of(topic));
            Cluster.await(() -> {
                consumer.poll(POLL);
                return consumer.assignment().isEmpty() ? "group " + group + " assigns no partition" : null;
            });
            consumer.commitSync(offsets);
        }
        committed.put(group, numbers(offsets));
    }

    /** The group must begin at offset 0 of its partitions. */
    void expectRewound(String group) { committed.get(group).replaceAll((partition, offset) -> 0L); }

    void checkGroups() throws Exception {
        for (var group : committed.entrySet()) {
            Map<TopicPartition, Long> found = new HashMap<>();
            Cluster.await(() -> {
                found.putAll(numbers(cluster.admin.listConsumerGroupOffsets(group.getKey()).partitionsToOffsetAndMetadata().get()));
                return null;
            });
            if (!found.equals(group.getValue()))
                throw new IllegalStateException("group " + group.getKey() + " has the offsets " + found + ", but it committed " + group.getValue());
        }
    }

    /** Fails unless the topics have what the ledger has. Returns the number of records that had to be there. No transaction may be open. */
    int checkRecords(List<String> topics) throws Exception {
        Map<String, List<Ledger.Entry>> read = read(topics);
        List<String> differences = new ArrayList<>();
        for (String topic : topics) differences.addAll(ledger.differences(topic, read.get(topic)));
        if (!differences.isEmpty()) throw new IllegalStateException(String.join("; ", differences));
        return topics.stream().mapToInt(topic -> ledger.required(topic).size()).sum();
    }

    /** Waits until the cleaner has removed the first record of each partition. */
    void awaitCompaction(String topic) throws Exception {
        Cluster.await(() -> read(List.of(topic)).get(topic).stream().anyMatch(entry -> entry.offset() == 0) ? topic + " is not compacted" : null);
    }

    private Map<String, List<Ledger.Entry>> read(List<String> topics) throws Exception { return readPartitions(ledger.partitions(topics)); }

    /** The committed records up to the high watermarks, by topic. */
    Map<String, List<Ledger.Entry>> readPartitions(List<TopicPartition> partitions) throws Exception {
        Map<String, List<Ledger.Entry>> read = new HashMap<>();
        for (TopicPartition partition : partitions) read.put(partition.topic(), new ArrayList<>());
        Map<TopicPartition, Long> ends;
        try (KafkaConsumer<String, String> consumer = open()) {
            ends = consumer.endOffsets(partitions);
        }
        try (KafkaConsumer<String, String> consumer = open("isolation.level", "read_committed", "auto.offset.reset", "earliest")) {
            consumer.assign(partitions);
            Cluster.await(() -> {
                for (ConsumerRecord<String, String> record : consumer.poll(POLL)) read.get(record.topic()).add(entry(record));
                for (TopicPartition partition : partitions)
                    if (consumer.position(partition) < ends.get(partition))
                        return "a consumer of " + partition + " stays at offset " + consumer.position(partition) + " of " + ends.get(partition);
                return null;
            });
        }
        return read;
    }

    private static Map<TopicPartition, Long> numbers(Map<TopicPartition, OffsetAndMetadata> offsets) {
        Map<TopicPartition, Long> numbers = new HashMap<>();
        offsets.forEach((partition, offset) -> numbers.put(partition, offset == null ? -1 : offset.offset()));
        return numbers;
    }
}
