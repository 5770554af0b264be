import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringSerializer;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;

/**
 * Writes records, and enters the acknowledged ones in the ledger.
 *
 * Each call uses a new producer and writes one batch of the same size to each partition. So if a producer id is given out twice,
 * a broker takes the second batch for a repetition and drops it, and the ledger shows that.
 */
final class Producers {
    private static final int BATCH_RECORDS = 5;
    private static final int KEYS = 3;

    private record Sent(Ledger.Topic topic, ProducerRecord<String, String> record, Future<RecordMetadata> answer) {
        Ledger.Entry entry() throws Exception { return new Ledger.Entry(record.partition(), answer.get().offset(), record.key(), record.value()); }
    }

    private record Transaction(KafkaProducer<String, String> producer, List<Sent> records) {}

    private final Cluster cluster;
    private final Ledger ledger;
    private final Map<String, Transaction> transactions = new HashMap<>();
    private String lastId;
    private KafkaProducer<String, String> toLeader;

    Producers(Cluster cluster, Ledger ledger) {
        this.cluster = cluster;
        this.ledger = ledger;
    }

    /** An idempotent producer with acks=all, unless these pairs of key and value say otherwise. */
    KafkaProducer<String, String> open(Object... more) {
        Map<String, Object> settings = cluster.settings(more);
        Map.of("acks", "all", "enable.idempotence", true, "max.block.ms", Cluster.WAIT_MS_MAX, "request.timeout.ms", 5_000,
            "delivery.timeout.ms", Cluster.WAIT_MS_MAX + 30_000, "linger.ms", 10_000).forEach(settings::putIfAbsent);
        return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    }

    void produce(List<String> topics) throws Exception {
        try (KafkaProducer<String, String> producer = open()) {
            acknowledge(send(producer, topics, "plain"));
        }
    }

    /** Opens a producer with acks=1. It learns the leaders now, because later it might ask a paused broker and wait. */
    void findLeaders(List<String> topics) {
        if (toLeader != null) toLeader.close(Duration.ZERO);
        toLeader = open("acks", "1", "enable.idempotence", false, "request.timeout.ms", 20_000, "metadata.max.age.ms", Cluster.WAIT_MS_MAX);
        for (String topic : topics) toLeader.partitionsFor(topic);
    }

    /** Writes batches that only the leader must have. `findLeaders` comes first. */
    void produceToLeader(int batches, List<String> topics) throws Exception {
        for (int i = 0; i < batches; i++)
            for (Sent sent : send(toLeader, topics, "uncertain")) ledger.allow(sent.record().value());
    }

    /** Begins a transaction and writes its records. Kafka aborts an open transaction of this id first. */
    void begin(String id, List<String> topics) throws Exception {
        if (transactions.containsKey(id)) abandon(id);
        KafkaProducer<String, String> producer = open("transactional.id", id, "transaction.timeout.ms", 900_000);
        producer.initTransactions();
        producer.beginTransaction();

        List<Sent> records = send(producer, topics, "transaction");
        for (Sent sent : records) ledger.checkOffset(sent.record().topic(), sent.entry());
        transactions.put(id, new Transaction(producer, records));
        lastId = id;
    }

    /** Ends the transaction of this id, or with null the one that began last. */
    void end(String id, boolean commits) throws Exception {
        Transaction transaction = transactions.get(id == null ? lastId : id);
        if (commits) {
            transaction.producer().commitTransaction();
            for (Sent sent : transaction.records()) ledger.enter(sent.topic(), sent.entry());
        } else {
            transaction.producer().abortTransaction();
        }
        abandon(id);
    }

    /** The producer of the transaction ends without a word to the brokers. */
    void abandon(String id) { transactions.remove(id == null ? lastId : id).producer().close(Duration.ZERO); }

    long producerId(String id) throws Exception { return cluster.admin.describeTransactions(List.of(id)).description(id).get().producerId(); }

    private List<Sent> send(KafkaProducer<String, String> producer, List<String> topics, String prefix) throws Exception {
        List<Sent> all = new ArrayList<>();
        for (TopicPartition partition : ledger.partitions(topics)) {
            long time = System.currentTimeMillis() - Duration.ofDays(ledger.topic(partition.topic()).ageDays).toMillis();
            for (int i = 0; i < BATCH_RECORDS; i++) {
                var record = new ProducerRecord<>(partition.topic(), partition.partition(), time, prefix + "-" + i % KEYS, ledger.nextValue(prefix));
                all.add(new Sent(ledger.topic(partition.topic()), record, producer.send(record)));
            }
        }
        producer.flush();
        for (Sent sent : all) sent.answer().get();
        return all;
    }

    private void acknowledge(List<Sent> all) throws Exception {
        for (Sent sent : all) ledger.acknowledge(sent.record().topic(), sent.entry());
    }
}
