import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.DescribeTopicsOptions;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AccessControlEntryFilter;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourcePatternFilter;
import org.apache.kafka.common.resource.ResourceType;

import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ExecutionException;

/** Changes ACLs, and finds out what ordinary users may do: each logs in, and a broker lists its authorized operations. */
final class Access {
    private record Right(String user, AclOperation operation, String topic) {
        @Override
        public String toString() { return user + " " + operation + " " + topic; }
    }

    private final Cluster cluster;
    private final Ledger ledger;
    private final Set<Right> remembered = new HashSet<>();

    Access(Cluster cluster, Ledger ledger) {
        this.cluster = cluster;
        this.ledger = ledger;
    }

    void allow(String user, String operation, List<String> topics) throws Exception {
        var entry = new AccessControlEntry("User:" + user, "*", AclOperation.valueOf(operation), AclPermissionType.ALLOW);
        var acls = topics.stream().map(topic -> new AclBinding(new ResourcePattern(ResourceType.TOPIC, topic, PatternType.LITERAL), entry)).toList();
        Topics.change(() -> cluster.admin.createAcls(acls).all(), null);
    }

    /** Deletes the ACLs of the user. No probe can show that for a deleted topic, so its rights are forgotten here. */
    void revoke(String user) throws Exception {
        var entries = new AccessControlEntryFilter("User:" + user, null, AclOperation.ANY, AclPermissionType.ANY);
        var filter = new AclBindingFilter(ResourcePatternFilter.ANY, entries);
        Topics.change(() -> cluster.admin.deleteAcls(List.of(filter)).all().thenApply(deleted -> null), null);
        remembered.removeIf(right -> right.user().equals(user));
    }

    /** Notes the rights on the topics that exist. Those on a deleted topic stay as they were last seen. */
    void remember(String servers, List<String> users) throws Exception {
        remembered.removeIf(right -> ledger.names().contains(right.topic()));
        remembered.addAll(probe(servers, users));
    }

    /** Fails if a user has a right that was not noted. Returns the number of noted rights that are gone. */
    int check(String servers, List<String> users) throws Exception {
        Set<Right> now = probe(servers, users);
        List<String> gained = now.stream().filter(right -> !remembered.contains(right)).map(Right::toString).sorted().toList();
        if (!gained.isEmpty()) throw new IllegalStateException(gained.size() + " rights are new: " + gained);
        return remembered.size() - now.size();
    }

    private Set<Right> probe(String servers, List<String> users) throws Exception {
        cluster.awaitBrokers();
        Set<Right> rights = new HashSet<>();
        for (String user : users) {
            try (Admin admin = logIn(servers, user)) {
                Cluster.await(() -> {
                    rights.addAll(rightsOf(user, admin));
                    return null;
                });
            }
        }
        return rights;
    }

    private Set<Right> rightsOf(String user, Admin admin) throws Exception {
        Set<Right> rights = new HashSet<>();
        var answers = admin.describeTopics(ledger.names(), new DescribeTopicsOptions().includeAuthorizedOperations(true)).topicNameValues();
        for (String topic : answers.keySet()) {
            try {
                for (AclOperation operation : answers.get(topic).get().authorizedOperations()) rights.add(new Right(user, operation, topic));
            } catch (ExecutionException e) {
                if (!(e.getCause() instanceof TopicAuthorizationException)) throw e;
            }
        }
        return rights;
    }

    private Admin logIn(String servers, String user) {
        String login = "org.apache.kafka.common.security.plain.PlainLoginModule required username=" + user + " password=secret;";
        return Admin.create(cluster.settings("bootstrap.servers", servers, "security.protocol", "SASL_PLAINTEXT", "sasl.mechanism", "PLAIN",
            "sasl.jaas.config", login));
    }
}
