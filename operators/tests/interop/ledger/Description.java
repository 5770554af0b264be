import org.apache.kafka.clients.admin.Config;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.common.TopicPartitionInfo;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.quota.ClientQuotaFilter;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;

/** What Kafka's admin client says about topics, configs, ACLs, and quotas, as a set of facts. */
final class Description {
    private static final Set<String> SET_BY_USERS =
        Set.of("DYNAMIC_TOPIC_CONFIG", "DYNAMIC_DEFAULT_BROKER_CONFIG", "DYNAMIC_GROUP_CONFIG", "DYNAMIC_CLIENT_METRICS_CONFIG");

    private final Cluster cluster;
    private final Mistakes mistakes;
    private final Map<String, Set<String>> remembered = new HashMap<>();

    Description(Cluster cluster, Mistakes mistakes) {
        this.cluster = cluster;
        this.mistakes = mistakes;
    }

    void remember(String name) throws Exception {
        Cluster.await(() -> {
            cluster.awaitBrokers();
            Set<String> facts = facts();
            return facts.equals(remembered.put(name, facts)) ? null : "the brokers do not agree yet";
        });
    }

    /** Waits until the cluster has the remembered facts, and others only about newer topics and partitions. Returns their number. */
    int awaitSame(String name, boolean isOtherCluster) throws Exception {
        Set<String> expected = comparable(remembered.get(name), isOtherCluster);
        Cluster.await(() -> {
            Set<String> found = comparable(facts(), isOtherCluster);
            found.removeIf(fact -> !expected.contains(fact) && (fact.matches("topic \\S+ partition .*") || isOfNewerTopic(fact, expected)));
            List<String> missing = expected.stream().filter(fact -> !found.contains(fact)).toList();
            found.removeAll(expected);
            return missing.isEmpty() && found.isEmpty() ? null : "missing: " + missing + ", extra: " + found;
        });
        return expected.size();
    }

    private static boolean isOfNewerTopic(String fact, Set<String> expected) {
        return fact.startsWith("topic ") && !expected.contains("topic " + fact.split(" ")[1] + " exists");
    }

    /** Without the places of replicas that a revert does not restore. */
    private Set<String> comparable(Set<String> facts, boolean isOtherCluster) {
        return facts.stream()
            .filter(fact -> !fact.matches("topic \\S+ partition \\d+ on .*") || !(isOtherCluster || mistakes.moved.contains(fact.split(" ")[1])))
            .filter(fact -> !(isOtherCluster && fact.startsWith("broker ")))
            .collect(Collectors.toCollection(TreeSet::new));
    }

    private Set<String> facts() throws Exception {
        Set<String> facts = new TreeSet<>();
        List<ConfigResource> resources = new ArrayList<>(mistakes.otherResources());
        for (TopicDescription topic : cluster.describeAll()) {
            facts.add("topic " + topic.name() + " exists");
            resources.add(new ConfigResource(ConfigResource.Type.TOPIC, topic.name()));
            for (TopicPartitionInfo partition : topic.partitions()) {
                String start = "topic " + topic.name() + " partition " + partition.partition();
                facts.add(start + " has " + partition.replicas().size());
                facts.add(start + " on " + Cluster.ids(partition.replicas()));
            }
        }
        for (Map.Entry<ConfigResource, Config> config : cluster.admin.describeConfigs(resources).all().get().entrySet()) {
            String owner = config.getKey().type().name().toLowerCase(Locale.ROOT) + " " + config.getKey().name();
            for (ConfigEntry entry : config.getValue().entries()) {
                boolean isInherited = entry.source().name().contains("BROKER") && config.getKey().type() != ConfigResource.Type.BROKER;
                if (SET_BY_USERS.contains(entry.source().name()) && !isInherited) facts.add(owner + " config " + entry.name() + "=" + entry.value());
            }
        }
        cluster.admin.describeAcls(AclBindingFilter.ANY).values().get().forEach(acl -> facts.add("acl " + acl));
        cluster.admin.describeClientQuotas(ClientQuotaFilter.all()).entities().get()
            .forEach((entity, quotas) -> facts.add("quota " + new TreeMap<>(entity.entries()) + new TreeMap<>(quotas)));
        return facts;
    }
}
