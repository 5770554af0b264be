import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.ListTopicsOptions;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.TopicPartitionInfo;

import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;

/** The connection to the brokers that run, and the waits for their state. */
final class Cluster {
    /** The limit for each wait. */
    static final int WAIT_MS_MAX = Integer.getInteger("step.seconds.max", 600) * 1000;
    /** The limit for each call of the admin client. */
    private static final int CALL_MS_MAX = Integer.getInteger("call.seconds.max", 10) * 1000;

    Admin admin;
    Set<Integer> running = Set.of();
    private String servers;

    /** Repeats `obstacle` until it returns null. Otherwise it returns what is not yet as it should be. */
    static void await(Callable<String> obstacle) throws Exception {
        long end = System.nanoTime() + WAIT_MS_MAX * 1_000_000L;
        while (true) {
            String last;
            try {
                last = obstacle.call();
            } catch (ExecutionException e) {
                last = e.getCause().toString();
            }
            if (last == null) return;
            if (System.nanoTime() > end) throw new IllegalStateException("after " + WAIT_MS_MAX / 1000 + " s: " + last);
            Thread.sleep(100);
        }
    }

    static List<Integer> ids(Collection<Node> nodes) { return nodes.stream().map(Node::id).toList(); }

    /** The settings of a client, with these pairs of key and value. */
    Map<String, Object> settings(Object... more) {
        Map<String, Object> all = new HashMap<>(Map.of("bootstrap.servers", servers, "retry.backoff.ms", 30, "retry.backoff.max.ms", 300,
            "reconnect.backoff.max.ms", 300, "metadata.max.age.ms", 2000, "enable.metrics.push", false, "default.api.timeout.ms", WAIT_MS_MAX));
        for (int i = 0; i < more.length; i += 2) all.put((String) more[i], more[i + 1]);
        return all;
    }

    void connect(String addresses, List<Integer> brokers) {
        if (admin != null) admin.close(Duration.ZERO);
        servers = addresses;
        running = new TreeSet<>(brokers);
        admin = Admin.create(settings("request.timeout.ms", CALL_MS_MAX, "default.api.timeout.ms", CALL_MS_MAX));
    }

    TopicDescription describe(String topic) throws Exception { return admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic); }

    Collection<TopicDescription> describeAll() throws Exception {
        Set<String> names = admin.listTopics(new ListTopicsOptions().listInternal(true)).names().get();
        return admin.describeTopics(names).allTopicNames().get().values();
    }

    long startOffset(TopicPartition partition) throws Exception {
        return admin.listOffsets(Map.of(partition, OffsetSpec.earliest())).partitionResult(partition).get().offset();
    }

    /** Waits until each partition has exactly its running replicas in the ISR, and one of them leads. */
    void awaitFullIsrs() throws Exception {
        await(() -> {
            Set<Integer> active = new TreeSet<>(ids(admin.describeCluster().nodes().get()));
            if (!active.equals(running)) return "the active brokers are " + active + " instead of " + running;
            for (TopicDescription topic : describeAll()) {
                for (TopicPartitionInfo partition : topic.partitions()) {
                    Set<Integer> expected = new TreeSet<>(ids(partition.replicas()));
                    expected.retainAll(running);
                    boolean led = partition.leader() != null && expected.contains(partition.leader().id());
                    if (!led || !expected.equals(new TreeSet<>(ids(partition.isr())))) return "the ISR is not full: " + topic.name() + " " + partition;
                }
            }
            return null;
        });
    }

    /** Waits until each partition of the topic has at least this many replicas in its ISR. */
    void awaitIsrSize(String topic, int size) throws Exception {
        await(() -> describe(topic).partitions().stream().filter(partition -> partition.isr().size() < size)
            .map(partition -> "fewer than " + size + " replicas are in sync: " + topic + " " + partition).findAny().orElse(null));
    }

    void awaitVoters(List<Integer> expected) throws Exception {
        await(() -> {
            List<Integer> voters = admin.describeMetadataQuorum().quorumInfo().get().voters().stream().map(voter -> voter.replicaId()).sorted().toList();
            return voters.equals(expected) ? null : "the voters are " + voters;
        });
    }

    void awaitUser(String user) throws Exception {
        await(() -> admin.describeUserScramCredentials(List.of(user)).description(user).get().credentialInfos().isEmpty() ? "no user " + user : null);
    }

    /** Waits until each broker has fetched all committed metadata, and has had time to apply it. */
    void awaitBrokers() throws Exception {
        long last = metadataOffset();
        await(() -> admin.describeMetadataQuorum().quorumInfo().get().observers().stream()
            .filter(observer -> running.contains(observer.replicaId()) && observer.logEndOffset() <= last)
            .map(observer -> "broker " + observer.replicaId() + " is behind").findAny().orElse(null));
        Thread.sleep(300);
    }

    /** The offset of the last committed metadata record. */
    long metadataOffset() throws Exception { return admin.describeMetadataQuorum().quorumInfo().get().highWatermark() - 1; }
}
