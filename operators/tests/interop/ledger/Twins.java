import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.Future;

/**
 * An application that writes each record to a topic and to its twin, and remembers what it has done. Its producers live until `restart`.
 *
 * The writer `plain` has no transactions. Any other name is a transactional.id, and a write begins its transaction if none is open.
 * A write waits for the markers of all ended transactions, so that records and markers have the same order in both topics.
 */
final class Twins {
    private static final String PLAIN = "plain";
    /** The first records of each write have the same keys, so that compaction has something to remove. */
    private static final int SHARED_KEYS = 2;
    private static final Set<TransactionState> WITHOUT_MARKERS =
        Set.of(TransactionState.ONGOING, TransactionState.PREPARE_COMMIT, TransactionState.PREPARE_ABORT, TransactionState.PREPARE_EPOCH_FENCE);

    static final class Transaction {
        private final String writer;
        private boolean isCommitted;
        /** The operator has told `restore` to abort it while it was open. */
        private boolean mustAbort;
        /** The timestamp of the last record, by pair. */
        private final Map<String, Long> lastMs = new HashMap<>();

        private Transaction(String writer) { this.writer = writer; }
    }

    /** No two records have the same value. `transaction` is null for the writer `plain`. */
    record Written(String key, String value, long timeMs, Transaction transaction) {
        boolean isCommitted() { return transaction == null || transaction.isCommitted; }
    }

    /** Two topics with one partition each. */
    record Pair(String name, boolean isCompacted, List<Written> records) {
        String twin() { return name + ".twin"; }
    }

    final Map<String, Pair> pairs = new TreeMap<>();
    private final Cluster cluster;
    private final Topics topics;
    private final Producers factory;
    private final Map<String, KafkaProducer<String, String>> producers = new HashMap<>();
    private final List<Transaction> transactions = new ArrayList<>();
    private final Map<String, Transaction> open = new HashMap<>();
    private final Set<String> writersWithDueMarkers = new HashSet<>();
    /** The second of the clock in which a transaction wrote last, by pair. */
    private final Map<String, Long> lastSecond = new HashMap<>();
    private long values;

    Twins(Cluster cluster, Topics topics, Producers factory) {
        this.cluster = cluster;
        this.topics = topics;
        this.factory = factory;
    }

    void create(String name, String replicas, List<String> settings) throws Exception {
        Pair pair = new Pair(name, settings.contains("cleanup.policy=compact"), new ArrayList<>());
        topics.create(pair.name(), replicas, settings);
        topics.create(pair.twin(), replicas, settings);
        pairs.put(name, pair);
    }

    /** Writes records with one timestamp. Each value is followed by `padding` blanks. */
    void write(String name, String writer, int count, int ageHours, int padding) throws Exception {
        Pair pair = pairs.get(name);
        pair.records().addAll(send(List.of(pair.name(), pair.twin()), writer, count, ageHours, padding));
    }

    /** Writes records that no saved replica will have. So the twin does not get them. */
    void writeLost(String name, String writer, int count) throws Exception { send(List.of(name), writer, count, 0, 0); }

    void end(String writer, boolean commits) {
        Transaction transaction = open.remove(writer);
        transaction.isCommitted = commits && !transaction.mustAbort;
        if (transaction.isCommitted) producer(writer).commitTransaction();
        else producer(writer).abortTransaction();
        writersWithDueMarkers.add(writer);
    }

    /** A new producer replaces that of the writer. Kafka aborts its open transaction. */
    void restart(String writer) {
        producers.remove(writer).close(Duration.ZERO);
        open.remove(writer);
        producer(writer);
    }

    void awaitMarkers() throws Exception {
        if (writersWithDueMarkers.isEmpty()) return;
        Cluster.await(() -> cluster.admin.describeTransactions(writersWithDueMarkers).all().get().entrySet().stream()
            .filter(one -> WITHOUT_MARKERS.contains(one.getValue().state()))
            .map(one -> "the transaction of " + one.getKey() + " is " + one.getValue().state()).findAny().orElse(null));
        writersWithDueMarkers.clear();
    }

    /**
     * Returns `commit` or `abort` for the transaction whose last record in the topic has a timestamp in this second.
     * `writer` may be null. The application gives up a transaction that is still open.
     */
    String outcome(String name, long second, String writer) {
        List<Transaction> meant = transactions.stream()
            .filter(one -> (writer == null || one.writer.equals(writer)) && one.lastMs.getOrDefault(name, 0L) / 1000 == second).toList();
        if (meant.size() != 1) throw new IllegalStateException("the application knows " + meant.size() + " such transactions");

        Transaction transaction = meant.get(0);
        transaction.mustAbort = open.containsValue(transaction);
        return transaction.isCommitted ? "commit" : "abort";
    }

    private List<Written> send(List<String> names, String writer, int count, int ageHours, int padding) throws Exception {
        awaitMarkers();
        KafkaProducer<String, String> producer = producer(writer);
        Transaction transaction = writer.equals(PLAIN) ? null : transaction(writer, names.get(0));
        long nowMs = System.currentTimeMillis();
        long timeMs = nowMs - Duration.ofHours(ageHours).toMillis();

        List<Written> records = new ArrayList<>();
        List<Future<RecordMetadata>> answers = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            String value = writer + "-" + values++;
            String key = i < SHARED_KEYS ? "shared-" + i : value;
            records.add(new Written(key, value, timeMs, transaction));
            for (String name : names) answers.add(producer.send(new ProducerRecord<>(name, 0, timeMs, key, value + " ".repeat(padding))));
        }
        producer.flush();
        for (Future<RecordMetadata> answer : answers) answer.get();

        if (transaction != null) {
            transaction.lastMs.put(names.get(0), timeMs);
            lastSecond.put(names.get(0), nowMs / 1000);
        }
        return records;
    }

    /** `restore` prints times in seconds. So that they identify a transaction, no two write to one topic in the same second. */
    private Transaction transaction(String writer, String name) throws Exception {
        while (lastSecond.getOrDefault(name, 0L) == System.currentTimeMillis() / 1000) Thread.sleep(20);

        return open.computeIfAbsent(writer, any -> {
            producer(writer).beginTransaction();
            Transaction transaction = new Transaction(writer);
            transactions.add(transaction);
            return transaction;
        });
    }

    private KafkaProducer<String, String> producer(String writer) {
        return producers.computeIfAbsent(writer, any -> {
            // Many producers wait while the brokers are stopped. They must leave the CPU to the nodes.
            List<Object> settings = new ArrayList<>(List.of("reconnect.backoff.max.ms", 1000, "retry.backoff.max.ms", 1000, "metadata.max.age.ms", 10_000));
            if (writer.equals(PLAIN)) return factory.open(settings.toArray());

            settings.addAll(List.of("transactional.id", writer, "transaction.timeout.ms", 900_000));
            KafkaProducer<String, String> producer = factory.open(settings.toArray());
            producer.initTransactions();
            return producer;
        });
    }
}
