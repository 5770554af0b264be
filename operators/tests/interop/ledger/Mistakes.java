import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewPartitionReassignment;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.ScramCredentialInfo;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.clients.admin.UserScramCredentialDeletion;
import org.apache.kafka.clients.admin.UserScramCredentialUpsertion;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.config.ConfigResource.Type;
import org.apache.kafka.common.quota.ClientQuotaAlteration;
import org.apache.kafka.common.quota.ClientQuotaEntity;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;

/** Seeded changes of every kind with Kafka's admin client, each with the sentence that `kraftlog history` must have for it. */
final class Mistakes {
    /** What Kafka gets, and how a sentence shows it. */
    private record Word(String sent, String shown) {
        Word(String both) { this(both, both); }
    }

    private record Setting(String name, List<Word> values) {}

    private static final Word HOSTILE = new Word("it's \"a b\" $(touch hostile)\n\u001b[31m", "\"it's \\\"a b\\\" $(touch hostile)\\n\\u{1b}[31m\"");
    private static final List<Word> USERS = List.of(new Word("alice"), new Word("bob"), HOSTILE);
    private static final List<Setting> OF_TOPICS = List.of(
        new Setting("retention.ms", List.of(new Word("2592000000", "30 days"), new Word("2592000", "43 minutes"), new Word("-1", "unlimited"))),
        new Setting("retention.bytes", List.of(new Word("1073741824", "1 GiB"), new Word("1000001"))),
        new Setting("cleanup.policy", List.of(new Word("compact"), new Word("compact,delete"))),
        new Setting("min.insync.replicas", List.of(new Word("1"), new Word("2"))));
    private static final Setting OF_GROUPS = new Setting("consumer.session.timeout.ms", List.of(new Word("50000", "50 seconds"), new Word("60000", "1 minute")));
    private static final Setting OF_BROKERS = new Setting("log.retention.bytes", List.of(new Word("2147483648", "2 GiB"), new Word("-1", "unlimited")));
    private static final Setting OF_METRICS = new Setting("interval.ms", List.of(new Word("5000", "5 seconds"), new Word("120000", "2 minutes")));
    /** Unknown to Kafka 3.9. */
    private static final Type GROUP = Type.forId((byte) 32);
    private static final int KINDS = 12;

    /** The topics whose replicas a revert leaves on other brokers. */
    final Set<String> moved = new HashSet<>();
    private final Cluster cluster;
    private final Map<String, Integer> topics = new TreeMap<>();
    private final Map<String, Map<String, Word>> settings = new HashMap<>();
    private final Set<AclBinding> acls = new HashSet<>();
    private final Set<String> users = new HashSet<>();
    private Random random;

    Mistakes(Cluster cluster) { this.cluster = cluster; }

    List<ConfigResource> otherResources() {
        List<ConfigResource> all = new ArrayList<>(List.of(new ConfigResource(Type.BROKER, ""), new ConfigResource(Type.CLIENT_METRICS, "all")));
        if (GROUP != Type.UNKNOWN) USERS.forEach(name -> all.add(new ConfigResource(GROUP, name.sent())));
        return all;
    }

    /** Appends one line for each change to the file: the first and the last offset that it may have, and its sentence. */
    void make(long seed, int count, Path file) throws Exception {
        random = new Random(seed);
        StringBuilder lines = new StringBuilder(Files.exists(file) ? Files.readString(file) : "");
        for (int made = 0, turn = 0; made < count; turn++) {
            long first = cluster.metadataOffset() + 1;
            String sentence = change(topics.size() < 8 ? 0 : turn % KINDS);
            if (sentence == null) continue;
            lines.append(first).append('\t').append(cluster.metadataOffset()).append('\t').append(sentence).append('\n');
            made++;
        }
        Files.writeString(file, lines);
    }

    void allowHostileUser() throws Exception {
        AccessControlEntry entry = new AccessControlEntry("User:" + HOSTILE.sent(), "*", AclOperation.READ, AclPermissionType.ALLOW);
        cluster.admin.createAcls(List.of(new AclBinding(new ResourcePattern(ResourceType.TOPIC, "other", PatternType.LITERAL), entry))).all().get();
    }

    void createMany(int count, String retentionMs) throws Exception {
        Map<String, String> configs = Map.of("retention.ms", retentionMs);
        for (int start = 0; start < count; start += 1000)
            cluster.admin.createTopics(names(start, count).stream().map(name -> new NewTopic(name, 1, (short) 1).configs(configs)).toList()).all().get();
    }

    void deleteMany(int count) throws Exception {
        for (int start = 0; start < count; start += 1000) cluster.admin.deleteTopics(names(start, count)).all().get();
    }

    private static List<String> names(int start, int count) { return IntStream.range(start, Math.min(count, start + 1000)).mapToObj(n -> "many-" + n).toList(); }

    /** Null if this change is not possible now. */
    private String change(int kind) throws Exception {
        String topic = topics.isEmpty() ? null : pick(List.copyOf(topics.keySet()));
        Word user = pick(USERS);
        return switch (kind) {
            case 0 -> create("topic-" + random.nextInt(14));
            case 1 -> random.nextBoolean() ? delete(topic) : null;
            case 2 -> random.nextBoolean() ? grow(topic) : move(topic);
            case 3, 4, 5 -> configure(new ConfigResource(Type.TOPIC, topic), "topic " + topic, pick(OF_TOPICS));
            case 6 -> GROUP == Type.UNKNOWN ? null : configure(new ConfigResource(GROUP, user.sent()), "group " + user.shown(), OF_GROUPS);
            case 7 -> random.nextBoolean() ? configure(new ConfigResource(Type.BROKER, ""), "all brokers", OF_BROKERS)
                : configure(new ConfigResource(Type.CLIENT_METRICS, "all"), "client metrics all", OF_METRICS);
            case 8, 9 -> toggleAcl(user);
            case 10 -> setQuota(user);
            default -> toggleUser(pick(List.of("alice", "bob")));
        };
    }

    private String create(String topic) throws Exception {
        if (topics.containsKey(topic)) return null;
        Setting setting = pick(OF_TOPICS);
        Word value = pick(setting.values());
        topics.put(topic, 1 + random.nextInt(3));
        settings.put("topic " + topic, new HashMap<>(Map.of(setting.name(), value)));
        cluster.admin.createTopics(List.of(new NewTopic(topic, topics.get(topic), (short) 2).configs(Map.of(setting.name(), value.sent())))).all().get();
        if (settings.containsKey("deleted " + topic)) moved.add(topic);
        return "topic " + topic + " created " + definition(topic);
    }

    private String delete(String topic) throws Exception {
        String sentence = "topic " + topic + " deleted " + definition(topic);
        cluster.admin.deleteTopics(List.of(topic)).all().get();
        topics.remove(topic);
        settings.put("deleted " + topic, Map.of());
        return sentence;
    }

    private String definition(String topic) {
        return "(" + count(topics.get(topic), "partition") + ", 2 replicas, " + count(settings.get("topic " + topic).size(), "config") + ")";
    }

    private String grow(String topic) throws Exception {
        int before = topics.put(topic, topics.get(topic) + 2);
        cluster.admin.createPartitions(Map.of(topic, NewPartitions.increaseTo(before + 2))).all().get();
        return "topic " + topic + ": " + before + " -> " + (before + 2) + " partitions";
    }

    private String move(String topic) throws Exception {
        cluster.awaitBrokers();
        List<Integer> before = new ArrayList<>();
        Cluster.await(() -> before.addAll(Cluster.ids(cluster.describe(topic).partitions().get(0).replicas())) ? null : "no replicas");
        List<Integer> after = List.of(before.get(0), cluster.running.stream().filter(id -> !before.contains(id)).findFirst().orElseThrow());
        cluster.admin.alterPartitionReassignments(Map.of(new TopicPartition(topic, 0), Optional.of(new NewPartitionReassignment(after)))).all().get();
        cluster.awaitBrokers();
        Cluster.await(() -> cluster.admin.listPartitionReassignments().reassignments().get().isEmpty() ? null : "the move has not ended");
        moved.add(topic);
        return String.format(Locale.ROOT, "topic %s: partition 0 has moved, replicas %d,%d -> %d,%d", topic, before.get(0), before.get(1), after.get(0), after.get(1));
    }

    private String configure(ConfigResource resource, String owner, Setting setting) throws Exception {
        Word after = random.nextInt(4) == 0 ? null : pick(setting.values());
        String values = set(owner, setting.name(), after, "default");
        AlterConfigOp.OpType type = after == null ? AlterConfigOp.OpType.DELETE : AlterConfigOp.OpType.SET;
        AlterConfigOp operation = new AlterConfigOp(new ConfigEntry(setting.name(), after == null ? null : after.sent()), type);
        if (values != null) cluster.admin.incrementalAlterConfigs(Map.of(resource, List.of(operation))).all().get();
        return values;
    }

    private String setQuota(Word user) throws Exception {
        Word after = random.nextInt(4) == 0 ? null : new Word(pick(List.of("1024", "5000000")));
        Map<String, String> entity = new HashMap<>(Map.of("user", user.sent()));
        if (random.nextBoolean()) entity.put("client-id", null);
        String values = set("quota of user " + user.shown() + (entity.size() == 2 ? " and the default client-id" : ""), "producer_byte_rate", after, "none");
        ClientQuotaAlteration.Op operation = new ClientQuotaAlteration.Op("producer_byte_rate", after == null ? null : Double.valueOf(after.sent()));
        if (values != null) cluster.admin.alterClientQuotas(List.of(new ClientQuotaAlteration(new ClientQuotaEntity(entity), List.of(operation)))).all().get();
        return values;
    }

    private String set(String owner, String name, Word after, String absent) {
        Map<String, Word> values = settings.computeIfAbsent(owner, key -> new HashMap<>());
        Word before = after == null ? values.remove(name) : values.put(name, after);
        if (Objects.equals(before, after)) return null;
        return owner + ": " + name + " " + (before == null ? absent : before.shown()) + " -> " + (after == null ? absent : after.shown());
    }

    private String toggleAcl(Word user) throws Exception {
        boolean isPrefix = random.nextBoolean();
        AclPermissionType permission = pick(List.of(AclPermissionType.ALLOW, AclPermissionType.DENY));
        AclBinding acl = new AclBinding(new ResourcePattern(ResourceType.TOPIC, "topic-1", isPrefix ? PatternType.PREFIXED : PatternType.LITERAL),
            new AccessControlEntry("User:" + user.sent(), "*", AclOperation.READ, permission));
        boolean isNew = acls.add(acl) || !acls.remove(acl);
        if (isNew) cluster.admin.createAcls(List.of(acl)).all().get();
        else cluster.admin.deleteAcls(List.of(acl.toFilter())).all().get();
        return "ACL " + (isNew ? "added: " : "removed: ") + permission.name().toLowerCase(Locale.ROOT) + " " + user.shown().replaceFirst("^\"?", "$0User:")
            + " READ on topic " + (isPrefix ? "with the prefix " : "") + "topic-1";
    }

    private String toggleUser(String user) throws Exception {
        ScramMechanism mechanism = ScramMechanism.SCRAM_SHA_256;
        boolean isNew = users.add(user);
        if (!isNew && random.nextBoolean() && users.remove(user)) {
            cluster.admin.alterUserScramCredentials(List.of(new UserScramCredentialDeletion(user, mechanism))).all().get();
            return "user " + user + " deleted (SCRAM-SHA-256)";
        }
        cluster.admin.alterUserScramCredentials(List.of(new UserScramCredentialUpsertion(user, new ScramCredentialInfo(mechanism, 4096), "secret"))).all().get();
        return "user " + user + (isNew ? " created" : " has a new password") + " (SCRAM-SHA-256)";
    }

    private static String count(int number, String noun) { return number + " " + noun + (number == 1 ? "" : "s"); }

    private <T> T pick(List<T> values) { return values.get(random.nextInt(values.size())); }
}
