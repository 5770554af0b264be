import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.LogDirDescription;
import org.apache.kafka.clients.admin.NewPartitionReassignment;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.TopicPartitionReplica;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.InvalidPartitionsException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;

import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;

/** Changes topics in the cluster and in the ledger. Replicas are written as 11:12, and those of several partitions as 11:12,12:13. */
final class Topics {
    private final Cluster cluster;
    private final Ledger ledger;

    Topics(Cluster cluster, Ledger ledger) {
        this.cluster = cluster;
        this.ledger = ledger;
    }

    static List<Integer> brokers(String text) { return Arrays.stream(text.split(":")).map(Integer::valueOf).toList(); }

    void create(String name, String replicas, List<String> settings) throws Exception {
        Map<Integer, List<Integer>> assignment = new HashMap<>();
        for (String partition : replicas.split(",")) assignment.put(assignment.size(), brokers(partition));
        Map<String, String> configs = new HashMap<>();
        for (String setting : settings) configs.put(setting.split("=")[0], setting.split("=")[1]);
        change(() -> cluster.admin.createTopics(List.of(new NewTopic(name, assignment).configs(configs))).all(), TopicExistsException.class);
        Cluster.await(() -> {
            ledger.create(name, new Ledger.Topic(cluster.describe(name).topicId().toString(), assignment.size()));
            return null;
        });
        ledger.topic(name).compacted = "compact".equals(configs.get("cleanup.policy"));
    }

    void grow(String name, String replicas) throws Exception {
        NewPartitions more = NewPartitions.increaseTo(++ledger.topic(name).partitions, List.of(brokers(replicas)));
        change(() -> cluster.admin.createPartitions(Map.of(name, more)).all(), InvalidPartitionsException.class);
    }

    /** Returns when no running broker has a replica, so that none can accept a record for a new topic of this name. */
    void delete(String name) throws Exception {
        change(() -> cluster.admin.deleteTopics(List.of(name)).all(), UnknownTopicOrPartitionException.class);
        Cluster.await(() -> {
            for (int broker : cluster.running)
                for (LogDirDescription directory : directories(broker).values())
                    if (directory.replicaInfos().keySet().stream().anyMatch(partition -> partition.topic().equals(name))) return broker + " still has " + name;
            return null;
        });
        ledger.delete(name);
    }

    /** Changes one setting of a topic, broker, or group. */
    void configure(String type, String name, String setting) throws Exception {
        String[] pair = setting.split("=");
        ConfigResource resource = new ConfigResource(ConfigResource.Type.valueOf(type), name);
        AlterConfigOp operation = new AlterConfigOp(new ConfigEntry(pair[0], pair[1]), AlterConfigOp.OpType.SET);
        change(() -> cluster.admin.incrementalAlterConfigs(Map.of(resource, List.of(operation))).all(), null);
        if (pair[0].equals("cleanup.policy")) ledger.topic(name).compacted = pair[1].equals("compact");
    }

    void awaitSetting(String name, String setting) throws Exception {
        String[] pair = setting.split("=");
        ConfigResource resource = new ConfigResource(ConfigResource.Type.TOPIC, name);
        Cluster.await(() -> {
            String value = cluster.admin.describeConfigs(List.of(resource)).all().get().get(resource).get(pair[0]).value();
            return pair[1].equals(value) ? null : name + " has " + pair[0] + "=" + value + " instead of " + pair[1];
        });
    }

    /** Waits until a broker reports the setting for each topic whose name has this prefix. Returns their number. */
    int awaitSettingOfAll(String prefix, String setting) throws Exception {
        String[] pair = setting.split("=");
        List<ConfigResource> resources = cluster.admin.listTopics().names().get().stream().filter(name -> name.startsWith(prefix))
            .map(name -> new ConfigResource(ConfigResource.Type.TOPIC, name)).toList();
        Cluster.await(() -> {
            long others = cluster.admin.describeConfigs(resources).all().get().values().stream()
                .filter(configs -> !pair[1].equals(configs.get(pair[0]).value())).count();
            return others == 0 ? null : others + " topics do not have " + setting;
        });
        return resources.size();
    }

    /** Moves partition 0 to other brokers. */
    void move(String name, String replicas) throws Exception {
        List<Integer> target = brokers(replicas);
        var move = Map.of(new TopicPartition(name, 0), Optional.of(new NewPartitionReassignment(target)));
        change(() -> cluster.admin.alterPartitionReassignments(move).all(), null);
        Cluster.await(() -> Cluster.ids(cluster.describe(name).partitions().get(0).replicas()).equals(target) ? null : name + " still moves");
    }

    /** Moves all partitions to the same brokers. */
    void moveAll(String name, String replicas) throws Exception {
        List<Integer> target = brokers(replicas);
        Map<TopicPartition, Optional<NewPartitionReassignment>> moves = new HashMap<>();
        for (TopicPartition partition : ledger.partitions(List.of(name))) moves.put(partition, Optional.of(new NewPartitionReassignment(target)));
        change(() -> cluster.admin.alterPartitionReassignments(moves).all(), null);
        Cluster.await(() -> cluster.describe(name).partitions().stream().allMatch(partition -> Cluster.ids(partition.replicas()).equals(target))
            ? null : name + " still moves");
        // If the next move removes a replica that this one is still adding, Kafka 4.4.0 does not complete it.
        cluster.awaitIsrSize(name, target.size());
    }

    /** Moves the replica of partition 0 on this broker to its other log directory. */
    void moveDirectory(String name, int broker, boolean waits) throws Exception {
        TopicPartition partition = new TopicPartition(name, 0);
        String[] target = new String[1];
        Cluster.await(() -> {
            var without = directories(broker).entrySet().stream().filter(each -> !each.getValue().replicaInfos().containsKey(partition)).toList();
            if (without.size() != 1) return broker + " does not have exactly one replica of " + partition;
            target[0] = without.get(0).getKey();
            return null;
        });
        change(() -> cluster.admin.alterReplicaLogDirs(Map.of(new TopicPartitionReplica(name, 0, broker), target[0])).all(), null);
        Cluster.await(() -> {
            var replica = directories(broker).get(target[0]).replicaInfos().get(partition);
            return replica == null || (waits && replica.isFuture()) ? partition + " is not in " + target[0] : null;
        });
    }

    void deleteRecords(String name) throws Exception {
        TopicPartition partition = new TopicPartition(name, 0);
        change(() -> cluster.admin.deleteRecords(Map.of(partition, RecordsToDelete.beforeOffset(ledger.end(partition)))).all(), null);
    }

    /** Waits until Kafka has removed every record of the topic. */
    void awaitEmpty(String name) throws Exception {
        for (TopicPartition partition : ledger.partitions(List.of(name))) {
            Cluster.await(() -> cluster.startOffset(partition) >= ledger.end(partition) ? null : partition + " still has records");
            ledger.empty(partition);
        }
    }

    /** Fails unless each topic of the ledger exists with its id and its number of partitions. */
    void check() throws Exception {
        Map<String, TopicDescription> found = new HashMap<>();
        Cluster.await(() -> {
            for (TopicDescription topic : cluster.describeAll()) found.put(topic.name(), topic);
            return null;
        });
        for (String name : ledger.names()) {
            TopicDescription topic = found.get(name);
            String is = topic == null ? "missing" : topic.topicId() + " with " + topic.partitions().size() + " partitions";
            String expected = ledger.topic(name).id + " with " + ledger.topic(name).partitions + " partitions";
            if (!is.equals(expected)) throw new IllegalStateException("topic " + name + " is " + is + ", but it was " + expected);
        }
    }

    private Map<String, LogDirDescription> directories(int broker) throws Exception {
        return cluster.admin.describeLogDirs(List.of(broker)).allDescriptions().get().get(broker);
    }

    /** Repeats a request until it succeeds. `done` is the error of a repetition after an answer was lost, or null. */
    static void change(Callable<KafkaFuture<Void>> request, Class<? extends Exception> done) throws Exception {
        Cluster.await(() -> {
            try {
                request.call().get();
            } catch (ExecutionException e) {
                if (done == null || !done.isInstance(e.getCause())) throw e;
            }
            return null;
        });
    }
}
