import org.apache.kafka.common.TopicPartition;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/** What the brokers have acknowledged, and the comparison with what a consumer reads. It does no I/O. */
final class Ledger {
    /** One record. No two records of a drill have the same value. */
    record Entry(int partition, long offset, String key, String value) {}

    static final class Topic {
        final String id;
        int partitions;
        boolean compacted;
        /** The timestamps of new records are this far in the past. */
        int ageDays;
        private final List<Entry> acknowledged = new ArrayList<>();
        private final Map<Integer, Long> ends = new HashMap<>();

        Topic(String id, int partitions) {
            this.id = id;
            this.partitions = partitions;
        }
    }

    private final Map<String, Topic> topics = new TreeMap<>();
    private final Map<String, Topic> deleted = new HashMap<>();
    /** Values that were sent without acks=all. A consumer may read them or not. */
    private final Set<String> uncertain = new HashSet<>();
    private long values;

    synchronized void create(String name, Topic topic) { topics.put(name, topic); }

    synchronized void delete(String name) { deleted.put(name, topics.remove(name)); }

    synchronized void undelete(String name) { topics.put(name, deleted.remove(name)); }

    synchronized List<String> names() { return List.copyOf(topics.keySet()); }

    synchronized Topic topic(String name) {
        Topic topic = topics.get(name);
        if (topic == null) throw new IllegalArgumentException("the ledger has no topic " + name);
        return topic;
    }

    synchronized List<TopicPartition> partitions(List<String> names) {
        List<TopicPartition> all = new ArrayList<>();
        for (String name : names)
            for (int i = 0; i < topic(name).partitions; i++) all.add(new TopicPartition(name, i));
        return all;
    }

    synchronized String nextValue(String prefix) { return prefix + "-" + values++; }

    synchronized void allow(String value) { uncertain.add(value); }

    synchronized void acknowledge(String name, Entry entry) {
        checkOffset(name, entry);
        enter(topic(name), entry);
    }

    /** Fails if the offset of a record that was just written had been acknowledged before. */
    synchronized void checkOffset(String name, Entry entry) {
        long end = topic(name).ends.getOrDefault(entry.partition(), 0L);
        if (entry.offset() < end)
            throw new IllegalStateException(name + " acknowledged " + entry + ", but it had acknowledged offsets up to " + (end - 1) + " before");
    }

    /** When a transaction commits, its topic may be deleted, or have later records. */
    synchronized void enter(Topic topic, Entry entry) {
        topic.acknowledged.add(entry);
        topic.ends.merge(entry.partition(), entry.offset() + 1, Math::max);
    }

    /** The offset after the last acknowledged record. */
    synchronized long end(TopicPartition partition) { return topic(partition.topic()).ends.getOrDefault(partition.partition(), 0L); }

    /** The records of the partition were removed on purpose. They must not come back, and their offsets stay used. */
    synchronized void empty(TopicPartition partition) {
        topic(partition.topic()).acknowledged.removeIf(entry -> entry.partition() == partition.partition());
    }

    /** No disk has the partition any more, so it begins again at offset 0. */
    synchronized void lose(TopicPartition partition) {
        empty(partition);
        topic(partition.topic()).ends.remove(partition.partition());
    }

    /** The records that a consumer must read: all acknowledged ones, or the last one of each key if the topic is compacted. */
    synchronized List<Entry> required(String name) {
        Topic topic = topic(name);
        if (!topic.compacted) return List.copyOf(topic.acknowledged);
        Map<String, Entry> last = new TreeMap<>();
        for (Entry entry : topic.acknowledged) last.put(entry.partition() + " " + entry.key(), entry);
        return List.copyOf(last.values());
    }

    /** One sentence for each kind of difference between the ledger and the records that were read from a topic. */
    synchronized List<String> differences(String name, List<Entry> read) {
        Set<Entry> acknowledged = new HashSet<>(topic(name).acknowledged);
        Set<String> seen = new HashSet<>();
        List<Entry> missing = new ArrayList<>(required(name));
        missing.removeAll(new HashSet<>(read));
        List<Entry> repeated = new ArrayList<>();
        List<Entry> unexpected = new ArrayList<>();
        for (Entry entry : read) {
            if (!seen.add(entry.value())) repeated.add(entry);
            else if (!acknowledged.contains(entry) && !uncertain.contains(entry.value())) unexpected.add(entry);
        }
        List<String> found = new ArrayList<>();
        if (!missing.isEmpty()) found.add(name + " lacks " + missing.size() + " acknowledged records, first " + missing.get(0));
        if (!repeated.isEmpty()) found.add(name + " repeats " + repeated.size() + " records, first " + repeated.get(0));
        if (!unexpected.isEmpty()) found.add(name + " shows " + unexpected.size() + " records that must be hidden, first " + unexpected.get(0));
        return found;
    }
}
