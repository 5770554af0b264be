import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.quota.ClientQuotaFilter;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Properties;
import java.util.Set;

/** What a client sees of a cluster, and who may see it. */
final class ClusterView {
    /** Writes sorted lines, each of which begins with its kind. Leaders are left out, because a restart changes them. */
    static void write(Admin admin, String file) throws Exception {
        List<String> lines = new ArrayList<>();
        List<ConfigResource> resources = new ArrayList<>(List.of(new ConfigResource(ConfigResource.Type.BROKER, "")));
        admin.describeTopics(admin.listTopics().names().get()).allTopicNames().get().forEach((name, topic) -> {
            lines.add("topic " + name + " " + topic.topicId());
            topic.partitions().forEach(p -> p.replicas().forEach(r -> lines.add("replica " + name + " " + p.partition() + " " + r.id())));
            resources.add(new ConfigResource(ConfigResource.Type.TOPIC, name));
        });
        admin.describeConfigs(resources).all().get().forEach((resource, config) -> config.entries().stream()
            .filter(e -> e.source().name().startsWith("DYNAMIC_"))
            .forEach(e -> lines.add("config " + resource + " " + e.name() + "=" + e.value() + " " + e.source())));
        acls(admin).forEach(acl -> lines.add("ACL " + acl));
        admin.describeUserScramCredentials().all().get().forEach((name, user) ->
            user.credentialInfos().forEach(info -> lines.add("user " + name + " " + info)));
        admin.describeClientQuotas(ClientQuotaFilter.all()).entities().get().forEach((entity, quotas) ->
            quotas.forEach((name, value) -> lines.add("quota " + entity + " " + name + "=" + value)));
        admin.describeFeatures().featureMetadata().get().finalizedFeatures().forEach((name, level) ->
            lines.add("feature " + name + " " + level.maxVersionLevel()));
        lines.sort(null);
        Files.write(Path.of(file), lines);
    }

    /** Lets the user read the topics with this prefix, except `denied`. A third ACL is created and deleted. */
    static void allow(Admin admin, String user, String prefix, String denied) throws Exception {
        AclBinding allow = acl(user, prefix, PatternType.PREFIXED, AclOperation.READ, AclPermissionType.ALLOW);
        AclBinding deny = acl(user, denied, PatternType.LITERAL, AclOperation.ALL, AclPermissionType.DENY);
        AclBinding deleted = acl(user, "*", PatternType.LITERAL, AclOperation.ALL, AclPermissionType.ALLOW);
        admin.createAcls(List.of(deleted, allow, deny)).all().get();
        admin.deleteAcls(List.of(deleted.toFilter())).all().get();
        Client.eventually("ACLs of " + user, () -> Optional.of(acls(admin)).filter(Set.of(allow, deny)::equals));
    }

    /** Logs in with SCRAM. The user must see exactly these topics, which are separated by commas. */
    static void expectTopics(Properties client, String address, String user, String topics) throws Exception {
        Properties p = new Properties();
        p.putAll(client);
        p.put("bootstrap.servers", address);
        p.put("security.protocol", "SASL_PLAINTEXT");
        p.put("sasl.mechanism", "SCRAM-SHA-256");
        p.put("sasl.jaas.config", "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"" + user
            + "\" password=\"" + Client.PASSWORD + "\";");
        try (Admin admin = Admin.create(p)) {
            Set<String> seen = admin.listTopics().names().get();
            if (!seen.equals(Set.of(topics.split(",")))) throw new IllegalStateException(user + " sees " + seen + " instead of " + topics);
        }
    }

    private static Set<AclBinding> acls(Admin admin) throws Exception {
        return Set.copyOf(admin.describeAcls(AclBindingFilter.ANY).values().get());
    }

    private static AclBinding acl(String user, String topic, PatternType pattern, AclOperation operation, AclPermissionType permission) {
        return new AclBinding(new ResourcePattern(ResourceType.TOPIC, topic, pattern), new AccessControlEntry("User:" + user, "*", operation, permission));
    }
}
