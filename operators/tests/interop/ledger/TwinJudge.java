import org.apache.kafka.clients.admin.NewPartitionReassignment;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndTimestamp;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Compares each topic of `Twins` with its twin. Each replica has its own indexes, so each one leads once.
 *
 * Two things may differ after a right rescue, and are not compared:
 * - The offsets and the times of markers. So the answer to a search by time is the first record that a consumer gets from there.
 * - How far compaction has got. So only the last record of each key counts in a compacted topic, and only the times of these are searched.
 */
final class TwinJudge {
    private static final int REPLICAS_MAX = 3;

    private record Read(long offset, String key, String value, long timeMs) {
        /** What must be equal in both topics. */
        String text() { return value + " of " + timeMs; }
    }

    private record Search(long timeMs, String meaning) {}

    private final Cluster cluster;
    private final Twins twins;
    /** The first difference of each kind in each pair, by `KIND [PAIR]`. */
    private final Map<String, String> differences = new TreeMap<>();
    private int recordsCompared;
    private int searchesCompared;

    TwinJudge(Cluster cluster, Twins twins) {
        this.cluster = cluster;
        this.twins = twins;
    }

    /** Waits until the cleaner has removed the first record of each compacted topic. */
    void awaitCompaction() throws Exception {
        List<Twins.Pair> compacted = twins.pairs.values().stream().filter(Twins.Pair::isCompacted).toList();
        try (KafkaConsumer<String, String> consumer = consumer()) {
            Cluster.await(() -> read(consumer, compacted).entrySet().stream()
                .filter(topic -> topic.getValue().stream().anyMatch(record -> record.offset() == 0))
                .map(topic -> topic.getKey() + " is not compacted").findAny().orElse(null));
        }
    }

    /** Appends a line `KIND [PAIR]: DETAILS` to the file for each difference. `stopMs` is a time between the deletion and the joins. */
    String compare(Path file, long stopMs, long retentionMs) throws Exception {
        Collection<Twins.Pair> pairs = twins.pairs.values();
        Map<String, List<Integer>> replicas = new HashMap<>();
        Cluster.await(() -> {
            cluster.admin.describeTopics(names(pairs)).allTopicNames().get()
                .forEach((name, topic) -> replicas.put(name, Cluster.ids(topic.partitions().get(0).replicas())));
            return null;
        });
        for (Twins.Pair pair : pairs) {
            List<Integer> ours = replicas.get(pair.name());
            List<Integer> theirs = replicas.get(pair.twin());
            if (ours.size() != theirs.size()) note("replicas", pair, "it has " + ours + ", and its twin has " + theirs);
        }

        for (int turn = 0; turn < REPLICAS_MAX; turn++) {
            if (turn > 0) changeLeaders(replicas);
            else electFirst(replicas);
            recordsCompared = 0;
            searchesCompared = 0;
            try (KafkaConsumer<String, String> consumer = consumer()) {
                Map<String, List<Read>> read = read(consumer, pairs);
                List<Twins.Pair> equal = new ArrayList<>();
                for (Twins.Pair pair : pairs) {
                    checkTwin(pair, read.get(pair.twin()), retentionMs);
                    if (compareRecords(pair, read.get(pair.name()), read.get(pair.twin()))) equal.add(pair);
                }
                compareSearches(consumer, equal, read, stopMs);
                checkStableEnds(consumer);
            }
        }

        Files.write(file, differences.entrySet().stream().map(one -> one.getKey() + ": " + one.getValue()).toList(), StandardOpenOption.APPEND);
        return pairs.size() + " pairs agree in " + recordsCompared + " records and " + searchesCompared + " searches by time";
    }

    /** The twin has gone through the restore, too. Two topics that have lost the same records must not pass. */
    private void checkTwin(Twins.Pair pair, List<Read> twin, long retentionMs) {
        Set<String> values = new HashSet<>(twin.stream().map(Read::value).toList());
        long expiredMs = System.currentTimeMillis() - retentionMs;
        Map<String, Twins.Written> required = new LinkedHashMap<>();
        for (Twins.Written record : pair.records()) {
            if (!record.isCommitted()) {
                if (values.contains(record.value())) note("wrong twin", pair, "it shows the aborted record " + record.value());
            } else if (pair.isCompacted()) {
                required.put(record.key(), record);
            } else if (record.timeMs() > expiredMs) {
                required.put(record.value(), record);
            }
        }
        for (Twins.Written record : required.values())
            if (!values.contains(record.value())) note("wrong twin", pair, "it lacks " + record.value());
    }

    /** Returns true if the records are equal. */
    private boolean compareRecords(Twins.Pair pair, List<Read> topic, List<Read> twin) {
        Set<String> abortedValues = new HashSet<>(pair.records().stream().filter(one -> !one.isCommitted()).map(Twins.Written::value).toList());
        List<String> aborted = topic.stream().map(Read::value).filter(abortedValues::contains).toList();
        List<Read> others = topic.stream().filter(record -> !abortedValues.contains(record.value())).toList();

        List<String> ours = lasting(pair, others).stream().map(Read::text).toList();
        List<String> theirs = lasting(pair, twin).stream().map(Read::text).toList();
        List<String> missing = theirs.stream().filter(record -> !ours.contains(record)).toList();
        List<String> extra = ours.stream().filter(record -> !theirs.contains(record)).toList();
        recordsCompared += theirs.size();

        if (!aborted.isEmpty()) note("aborted records", pair, "it shows " + aborted.size() + ", first " + aborted.get(0));
        if (!missing.isEmpty()) note("missing records", pair, "it lacks " + missing.size() + " of " + theirs.size() + ", first " + missing.get(0));
        if (!extra.isEmpty()) note("extra records", pair, "it shows " + extra.size() + " that its twin lacks, first " + extra.get(0));
        if (missing.isEmpty() && extra.isEmpty() && !ours.equals(theirs)) note("extra records", pair, "it repeats records, or has another order");
        return aborted.isEmpty() && ours.equals(theirs);
    }

    private void compareSearches(KafkaConsumer<String, String> consumer, List<Twins.Pair> pairs, Map<String, List<Read>> read, long stopMs) {
        Map<String, List<Search>> searches = new HashMap<>();
        for (Twins.Pair pair : pairs) searches.put(pair.name(), searches(pair, read.get(pair.twin()), stopMs));

        // One request has one time for each partition.
        int rounds = searches.values().stream().mapToInt(List::size).max().orElse(0);
        for (int round = 0; round < rounds; round++) {
            Map<Twins.Pair, Search> asked = new LinkedHashMap<>();
            Map<TopicPartition, Long> times = new HashMap<>();
            for (Twins.Pair pair : pairs) {
                if (round >= searches.get(pair.name()).size()) continue;
                Search search = searches.get(pair.name()).get(round);
                asked.put(pair, search);
                for (String name : List.of(pair.name(), pair.twin())) times.put(partition(name), search.timeMs());
            }

            Map<TopicPartition, OffsetAndTimestamp> answers = consumer.offsetsForTimes(times);
            asked.forEach((pair, search) -> {
                String ours = found(lasting(pair, read.get(pair.name())), answers.get(partition(pair.name())));
                String theirs = found(lasting(pair, read.get(pair.twin())), answers.get(partition(pair.twin())));
                if (!ours.equals(theirs))
                    note("search by time", pair, "for " + search.timeMs() + ", " + search.meaning() + ", it finds " + ours + ", and its twin " + theirs);
            });
            searchesCompared += asked.size();
        }
    }

    private static List<Search> searches(Twins.Pair pair, List<Read> twin, long stopMs) {
        if (pair.isCompacted())
            return lasting(pair, twin).stream().map(Read::timeMs).distinct().map(timeMs -> new Search(timeMs, "the time of a record")).toList();

        List<Search> all = new ArrayList<>(List.of(new Search(stopMs, "between the last old batch and the join")));
        long beforeMs = 0;
        for (long timeMs : new TreeSet<>(pair.records().stream().map(Twins.Written::timeMs).toList())) {
            all.add(new Search((beforeMs + timeMs) / 2, "between two writes"));
            all.add(new Search(timeMs, "the time of a record"));
            all.add(new Search(timeMs + 1, "just after a record"));
            beforeMs = timeMs;
        }
        return all;
    }

    private static String found(List<Read> records, OffsetAndTimestamp answer) {
        return records.stream().filter(record -> answer != null && record.offset() >= answer.offset()).map(Read::text).findFirst().orElse("nothing");
    }

    /** The application has ended all transactions. One that is still open would hide all later records. */
    private void checkStableEnds(KafkaConsumer<String, String> committed) {
        Map<TopicPartition, Long> stable = committed.endOffsets(committed.assignment());
        try (KafkaConsumer<String, String> consumer = consumer("read_uncommitted")) {
            Map<TopicPartition, Long> ends = consumer.endOffsets(committed.assignment());
            for (Twins.Pair pair : twins.pairs.values()) {
                TopicPartition partition = partition(pair.name());
                if (stable.get(partition) < ends.get(partition)) note("open transaction", pair, "consumers stop at offset " + stable.get(partition));
            }
        }
    }

    /** The records that no compaction removes. */
    private static List<Read> lasting(Twins.Pair pair, List<Read> records) {
        if (!pair.isCompacted()) return records;
        Map<String, Long> lastOffsets = new HashMap<>();
        for (Read record : records) lastOffsets.put(record.key(), record.offset());
        return records.stream().filter(record -> lastOffsets.get(record.key()) == record.offset()).toList();
    }

    /** Returns the records of each topic. */
    private static Map<String, List<Read>> read(KafkaConsumer<String, String> consumer, Collection<Twins.Pair> pairs) {
        Map<String, List<Read>> all = new HashMap<>();
        for (String name : names(pairs)) all.put(name, new ArrayList<>());
        if (all.isEmpty()) return all;

        List<TopicPartition> partitions = all.keySet().stream().map(TwinJudge::partition).toList();
        consumer.assign(partitions);
        consumer.seekToBeginning(partitions);
        Map<TopicPartition, Long> ends = consumer.endOffsets(partitions);
        long limitMs = System.currentTimeMillis() + Cluster.WAIT_MS_MAX;
        while (true) {
            List<TopicPartition> unread = partitions.stream().filter(partition -> consumer.position(partition) < ends.get(partition)).toList();
            if (unread.isEmpty()) return all;
            if (System.currentTimeMillis() > limitMs) throw new IllegalStateException("a consumer does not reach the end of " + unread);

            for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(100)))
                all.get(record.topic()).add(new Read(record.offset(), record.key(), record.value().strip(), record.timestamp()));
        }
    }

    /** Moves the next replica of each topic to the front of its list, and lets it lead. */
    private void changeLeaders(Map<String, List<Integer>> replicas) throws Exception {
        Map<TopicPartition, Optional<NewPartitionReassignment>> orders = new HashMap<>();
        for (Map.Entry<String, List<Integer>> topic : replicas.entrySet()) {
            List<Integer> order = new ArrayList<>(topic.getValue());
            Collections.rotate(order, -1);
            topic.setValue(order);
            orders.put(partition(topic.getKey()), Optional.of(new NewPartitionReassignment(order)));
        }
        Cluster.await(() -> {
            cluster.admin.alterPartitionReassignments(orders).all().get();
            return null;
        });
        electFirst(replicas);
    }

    private void electFirst(Map<String, List<Integer>> replicas) throws Exception {
        Cluster.await(() -> {
            Set<TopicPartition> waiting = new HashSet<>();
            cluster.admin.describeTopics(replicas.keySet()).allTopicNames().get().forEach((name, topic) -> {
                var leader = topic.partitions().get(0).leader();
                if (leader == null || leader.id() != replicas.get(name).get(0)) waiting.add(partition(name));
            });
            if (waiting.isEmpty()) return null;

            cluster.admin.electLeaders(ElectionType.PREFERRED, waiting).partitions().get();
            return "the first replica does not lead " + waiting;
        });
    }

    private KafkaConsumer<String, String> consumer() { return consumer("read_committed"); }

    private KafkaConsumer<String, String> consumer(String isolation) {
        Map<String, Object> settings = cluster.settings("isolation.level", isolation, "auto.offset.reset", "earliest", "fetch.max.wait.ms", 50);
        return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    }

    private void note(String kind, Twins.Pair pair, String details) { differences.putIfAbsent(kind + " [" + pair.name() + "]", details); }

    private static List<String> names(Collection<Twins.Pair> pairs) {
        return pairs.stream().flatMap(pair -> List.of(pair.name(), pair.twin()).stream()).toList();
    }

    private static TopicPartition partition(String topic) { return new TopicPartition(topic, 0); }
}
