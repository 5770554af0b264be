import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;

import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.Config;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.QuorumInfo;
import org.apache.kafka.clients.admin.ScramCredentialInfo;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.clients.admin.UserScramCredentialUpsertion;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.TopicPartitionInfo;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.errors.InvalidPartitionsException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;
import org.apache.kafka.common.quota.ClientQuotaAlteration;
import org.apache.kafka.common.quota.ClientQuotaEntity;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Properties;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * A client of a running node. It performs administrative operations one after the other, and reads the result of each.
 * The time limits allow for a machine on which many programs run.
 */
final class Client {
    static final String PASSWORD = "secret-of-a-test";
    private static final int REQUEST_MS_MAX = 120_000;
    private static final long WAIT_NS_MAX = 600_000_000_000L;
    private static final long LEADER_STABLE_NS = 3_000_000_000L;

    private final Admin admin;

    private Client(Admin admin) { this.admin = admin; }

    static int main(String[] args) throws Exception {
        Properties p = new Properties();
        if (args[0].startsWith("controller:")) p.put("bootstrap.controllers", args[0].substring(11));
        else p.put("bootstrap.servers", args[0]);
        p.put("default.api.timeout.ms", REQUEST_MS_MAX);
        p.put("request.timeout.ms", REQUEST_MS_MAX);
        try (Admin admin = Admin.create(p)) {
            Client c = new Client(admin);
            for (int i = 1; i < args.length; i++) {
                switch (args[i]) {
                    case "create": c.create(args[++i], Integer.parseInt(args[++i])); break;
                    case "topic": c.topic(args[++i], Integer.parseInt(args[++i])); break;
                    case "topic-config": c.expectConfig(ConfigResource.Type.TOPIC, args[++i], args[++i], args[++i]); break;
                    case "broker-config": c.brokerConfig(args[++i], args[++i]); break;
                    case "has-broker-config": c.expectConfig(ConfigResource.Type.BROKER, "", args[++i], args[++i]); break;
                    case "feature": c.feature(args[++i], Short.parseShort(args[++i])); break;
                    case "add-scram": c.addScram(args[++i]); break;
                    case "scram": c.scram(args[++i], args[++i], Integer.parseInt(args[++i])); break;
                    case "scram-users": c.scramUsers(Integer.parseInt(args[++i])); break;
                    case "allow": ClusterView.allow(admin, args[++i], args[++i], args[++i]); break;
                    case "user-sees": ClusterView.expectTopics(p, args[++i], args[++i], args[++i]); break;
                    case "view": ClusterView.write(admin, args[++i]); break;
                    case "voters": c.voters(args[++i]); break;
                    case "stable-leader": c.stableLeader(Integer.parseInt(args[++i])); break;
                    case "busy": c.busy(args[++i], Integer.parseInt(args[++i])); break;
                    case "create-until": c.createUntil(Path.of(args[++i])); break;
                    case "change-until": c.changeUntil(Path.of(args[++i])); break;
                    case "replace-acls": replaceAcls(p, Path.of(args[++i]), Path.of(args[++i])); break;
                    case "produce": Data.produce(p, args[++i], args[++i], Integer.parseInt(args[++i]), Optional.empty()); break;
                    case "transact": Data.produce(p, args[++i], args[++i], Integer.parseInt(args[++i]), Optional.of(args[++i])); break;
                    case "records": Data.expect(p, args[++i], args[++i], Integer.parseInt(args[++i])); break;
                    default: throw new IllegalArgumentException("unknown operation " + args[i]);
                }
            }
        } catch (ExecutionException e) {
            System.out.println("client: " + Json.error(e.getCause()));
            return 1;
        } catch (Exception e) {
            System.out.println("client: " + Json.error(e));
            return 1;
        }
        return 0;
    }

    /** Repeats `read` until it returns a value: a change may reach the node that answers a moment later. */
    static <T> T eventually(String what, Callable<Optional<T>> read) throws Exception {
        long end = System.nanoTime() + WAIT_NS_MAX;
        Exception last = null;
        while (System.nanoTime() < end) {
            try {
                Optional<T> found = read.call();
                if (found.isPresent()) return found.get();
            } catch (ExecutionException e) {
                last = e;
            }
            Thread.sleep(200);
        }
        throw new IllegalStateException("not seen after " + WAIT_NS_MAX / 1_000_000_000L + " s: " + what, last);
    }

    /**
     * Repeats a change until it succeeds. It fails for a moment while the only broker is fenced, which happens when a busy machine delays
     * its heartbeats. `alreadyDone` is the error of a repetition after the answer to an earlier, successful request was lost.
     */
    private static void change(String what, Callable<KafkaFuture<Void>> request, Class<? extends ApiException> alreadyDone) throws Exception {
        eventually(what, () -> {
            try {
                request.call().get();
            } catch (ExecutionException e) {
                if (!alreadyDone.isInstance(e.getCause())) throw e;
            }
            return Optional.of(true);
        });
    }

    private void createTopics(List<NewTopic> topics) throws Exception {
        change("topics created", () -> admin.createTopics(topics).all(), TopicExistsException.class);
    }

    private void create(String name, int partitions) throws Exception {
        createTopics(List.of(new NewTopic(name, partitions, (short) 1).configs(Map.of("retention.ms", "86400000"))));
        topic(name, partitions);
    }

    /** Waits until each partition of the topic has a leader, and prints the topic. */
    private void topic(String name, int partitions) throws Exception {
        TopicDescription d = eventually("topic " + name + " with " + partitions + " led partitions", () -> {
            TopicDescription t = admin.describeTopics(List.of(name)).allTopicNames().get().get(name);
            boolean led = t.partitions().stream().allMatch(x -> x.leader() != null && !x.leader().isEmpty());
            return led && t.partitions().size() == partitions ? Optional.of(t) : Optional.empty();
        });
        ObjectNode out = Json.object();
        out.put("topic", d.name()).put("id", d.topicId().toString());
        ArrayNode list = out.putArray("partitions");
        for (TopicPartitionInfo x : d.partitions())
            list.addObject().put("partition", x.partition()).put("leader", x.leader().id()).put("replicas", x.replicas().size()).put("isr", x.isr().size());
        Json.line(out);
        Json.flush();
    }

    private Optional<String> config(ConfigResource.Type type, String name, String key) throws Exception {
        ConfigResource r = new ConfigResource(type, name);
        Config c = admin.describeConfigs(List.of(r)).all().get().get(r);
        return Optional.ofNullable(c.get(key)).map(ConfigEntry::value);
    }

    private void expectConfig(ConfigResource.Type type, String name, String key, String value) throws Exception {
        eventually(key + "=" + value + " of " + type + " '" + name + "'", () -> config(type, name, key).filter(value::equals));
    }

    private void alter(ConfigResource.Type type, String name, String key, String value) throws Exception {
        Map<ConfigResource, Collection<AlterConfigOp>> ops = Map.of(new ConfigResource(type, name),
            List.of(new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET)));
        admin.incrementalAlterConfigs(ops).all().get();
    }

    /** Changes the cluster-wide default of all brokers. This works without any broker. */
    private void brokerConfig(String key, String value) throws Exception {
        alter(ConfigResource.Type.BROKER, "", key, value);
        expectConfig(ConfigResource.Type.BROKER, "", key, value);
    }

    private void feature(String name, short level) throws Exception {
        eventually(name + "=" + level, () -> {
            var found = admin.describeFeatures().featureMetadata().get().finalizedFeatures().get(name);
            short is = found == null ? 0 : found.maxVersionLevel();
            return is == level ? Optional.of(is) : Optional.empty();
        });
    }

    private void addScram(String user) throws Exception {
        admin.alterUserScramCredentials(List.of(new UserScramCredentialUpsertion(user,
            new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 4096), PASSWORD))).all().get();
    }

    private void scram(String user, String mechanism, int iterations) throws Exception {
        eventually("SCRAM credential of " + user, () -> admin.describeUserScramCredentials(List.of(user)).all().get().get(user).credentialInfos().stream()
            .filter(x -> x.mechanism() == ScramMechanism.fromMechanismName(mechanism) && x.iterations() == iterations).findAny());
    }

    private void scramUsers(int count) throws Exception {
        eventually(count + " SCRAM users", () -> Optional.of(admin.describeUserScramCredentials().users().get()).filter(x -> x.size() == count));
    }

    /** Waits until the leader has exactly these voters, in ascending order of their ids. */
    private void voters(String expected) throws Exception {
        eventually("voters " + expected, () -> {
            List<Integer> ids = new ArrayList<>();
            admin.describeMetadataQuorum().quorumInfo().get().voters().forEach(v -> ids.add(v.replicaId()));
            ids.sort(null);
            String text = ids.toString().replace(" ", "");
            return text.equals("[" + expected + "]") ? Optional.of(text) : Optional.empty();
        });
    }

    /**
     * Waits until the quorum has had one leader for some seconds, and all `replicas`, voters and observers, follow it:
     * the epoch does not change, the high watermark grows, and each replica has the records that were committed at the beginning.
     */
    private void stableLeader(int replicas) throws Exception {
        QuorumInfo[] first = new QuorumInfo[1];
        long[] since = new long[1];
        eventually("stable leader with " + replicas + " replicas", () -> {
            QuorumInfo now = admin.describeMetadataQuorum().quorumInfo().get();
            if (first[0] == null || now.leaderId() != first[0].leaderId() || now.leaderEpoch() != first[0].leaderEpoch()) {
                first[0] = now;
                since[0] = System.nanoTime();
            }
            long committed = first[0].highWatermark();
            long following = Stream.concat(now.voters().stream(), now.observers().stream()).filter(r -> r.logEndOffset() >= committed).count();
            boolean stable = System.nanoTime() - since[0] >= LEADER_STABLE_NS && now.highWatermark() > committed && following == replicas;
            return stable ? Optional.of(now) : Optional.empty();
        });
    }

    /** Creates topics until the file exists. Prints each one after Kafka has acknowledged it. */
    private void createUntil(Path file) throws Exception {
        for (int i = 0; !Files.exists(file); i++) {
            createTopics(List.of(new NewTopic("topic-" + i, 1, (short) 1)));
            System.out.println("created topic-" + i);
            Thread.sleep(200);
        }
    }

    /** Creates and deletes topics until the file exists. Prints those that stay, after Kafka has acknowledged them. The last one stays. */
    private void changeUntil(Path file) throws Exception {
        boolean last = false;
        for (int i = 0; !last; i++) {
            Thread.sleep(400);
            last = Files.exists(file);
            String name = "changed-" + i;
            boolean stays = last || i % 5 == 0;
            // If Kafka replays the creation and the deletion of a topic in one step, its image keeps the configs of the topic.
            createTopics(List.of(new NewTopic(name, 2, (short) 1).configs(stays ? Map.of("retention.ms", "8640000" + i) : Map.of())));
            if (stays) System.out.println("kept " + name);
            else change("topic deleted", () -> admin.deleteTopics(List.of(name)).all(), UnknownTopicOrPartitionException.class);
        }
    }

    /**
     * Creates 160 ACLs. From when `start` exists until `stop` exists, it adds one and removes the oldest, which is then older than a minute.
     * Prints each of these changes after Kafka has acknowledged it. This works without any broker.
     */
    private static void replaceAcls(Properties settings, Path start, Path stop) throws Exception {
        int count = 160;
        Repeater repeater = new Repeater(settings);
        List<AclBinding> first = IntStream.range(0, count).mapToObj(Client::longAcl).toList();
        repeater.send("ACLs created", admin -> admin.createAcls(first).all());
        System.out.println("ready");
        eventually("file " + start, () -> Optional.of(start).filter(Files::exists));
        for (int i = count; !Files.exists(stop); i++) {
            AclBinding added = longAcl(i), removed = longAcl(i - count);
            repeater.send("ACL created", admin -> admin.createAcls(List.of(added)).all());
            System.out.println("+ change-" + i);
            Thread.sleep(190);
            repeater.send("ACL deleted", admin -> admin.deleteAcls(List.of(removed.toFilter())).all());
            System.out.println("- change-" + (i - count));
            Thread.sleep(190);
        }
    }

    /** With such a long name, a few changes fill a pipe. */
    private static AclBinding longAcl(int number) {
        return new AclBinding(new ResourcePattern(ResourceType.GROUP, "change-" + number + "-" + "x".repeat(2000), PatternType.LITERAL),
            new AccessControlEntry("User:reader", "*", AclOperation.READ, AclPermissionType.ALLOW));
    }

    /** Uses a new client after each failure: with `bootstrap.controllers`, a client may never find the next leader after one was killed. */
    private static final class Repeater {
        private final Properties settings;
        private Admin admin;

        Repeater(Properties settings) {
            this.settings = settings;
            admin = Admin.create(settings);
        }

        /** Repeats a request until it succeeds. A repetition of it must change nothing. */
        void send(String what, Function<Admin, KafkaFuture<?>> request) throws Exception {
            eventually(what, () -> {
                try {
                    request.apply(admin).get(10, TimeUnit.SECONDS);
                    return Optional.of(true);
                } catch (ExecutionException | TimeoutException e) {
                    System.out.println("repeats: " + what + ": " + e);
                    admin.close(Duration.ZERO);
                    admin = Admin.create(settings);
                    return Optional.empty();
                }
            });
        }
    }

    /** Causes many types of metadata records: topics, more partitions, deletions, configs, quotas, SCRAM. */
    private void busy(String prefix, int topics) throws Exception {
        List<NewTopic> list = new ArrayList<>();
        for (int i = 0; i < topics; i++) list.add(new NewTopic(prefix + "-" + i, 3, (short) 1).configs(Map.of("segment.bytes", "16777216")));
        createTopics(list);
        for (int i = 0; i < topics; i++) topic(prefix + "-" + i, 3);
        for (int i = 0; i < topics; i += 2) alter(ConfigResource.Type.TOPIC, prefix + "-" + i, "retention.ms", "1000000" + i);
        change("partitions added", () -> admin.createPartitions(Map.of(prefix + "-0", NewPartitions.increaseTo(5))).all(), InvalidPartitionsException.class);
        change("topic deleted", () -> admin.deleteTopics(List.of(prefix + "-1")).all(), UnknownTopicOrPartitionException.class);
        for (int i = 0; i < 5; i++) {
            admin.alterClientQuotas(List.of(new ClientQuotaAlteration(new ClientQuotaEntity(Map.of("user", prefix + "-user-" + i)),
                List.of(new ClientQuotaAlteration.Op("producer_byte_rate", 1000.0 + i))))).all().get();
        }
        addScram(prefix + "-user");
        topic(prefix + "-0", 5);
    }
}
