import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.metrics.internals.PluginMetricsImpl;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.metadata.authorizer.StandardAcl;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;
import org.apache.kafka.server.authorizer.Action;
import org.apache.kafka.server.authorizer.AuthorizableRequestContext;
import org.apache.kafka.server.authorizer.AuthorizationResult;
import org.apache.kafka.server.authorizer.internals.CidrUtils;

/** Decisions SEED: prints random sets of ACLs, requests, and what Kafka's StandardAuthorizer decides. README.md has the format. */
public final class Decisions {
    private static final int SETS = 1000;
    private static final int REQUESTS_PER_SET = 10;
    private static final int ACLS_MAX = 8;

    private static final List<ResourceType> TYPES =
        Stream.of(ResourceType.values()).filter(type -> type != ResourceType.UNKNOWN && type != ResourceType.ANY).toList();
    private static final List<AclOperation> OPERATIONS =
        Stream.of(AclOperation.values()).filter(operation -> operation.code() > AclOperation.ALL.code()).toList();
    private static final List<String> NAMES = List.of("a", "ab", "abc", "ac", "b", "A", "*", "*a", "a*", "!", "kafka-cluster");
    /** Only ACLs have `User:*`. For a client with that name, Kafka throws an exception. */
    private static final List<String> PRINCIPALS =
        List.of("User:a", "User:ab", "User:A", "User:a*", "User:a:b", "user:a", "Group:a", "Group:*");

    /** Each address of a client, and then hosts of ACLs that have it, or nearly have it. */
    private static final List<List<String>> HOSTS = Stream.of(
        "10.0.0.0 10.0.0.0/24 10.0.0.1/31 10.0.0.1/32 010.0.0.0 010.000.0.0/8 10.0.0.0/08 0.0.0.0/0 ::/0 10.0.0.0/+8 10.0/8",
        "10.0.0.255 10.0.0.7/24 10.0.0.0/25 10.0.0.255/32 10.0.0.0/024 10.0.0.0/0024 10.0.0.0/33 10.0.0.* localhost",
        "::ffff:10.0.1.0 10.0.1.0 10.0.0.0/23 10.0.0.0/24 ::ffff:10.0.1.0/120 ::ffff:10.0.1.0/24 0:0:0:0:0:ffff:a00:100 ::/64",
        "200.0.0.1 128.0.0.0/1 0.0.0.0/1 0.0.0.0/0 200.0.0.0/30 200.0.0.2/31",
        "255.255.255.255 0.0.0.0/0 255.255.255.254/31 255.255.255.255/32 255.255.255.0/25",
        "::1 0:0:0:0:0:0:0:1 [::1] ::1/128 ::/127 ::/128 ::/0 0.0.0.0/0 [::1]/128 ::0.0.0.1/128 ::1/129",
        "2001:db8::a 2001:db8:0:0:0:0:0:a 2001:DB8:0:0:0:0:0:A 2001:DB8::/32 2001:0db8::1/64 2001:db8::/125 2001:db8::/+32 2001:db8::/0032",
        "fe80::ffff fe80:0:0:0:0:0:0:ffff fe80::/10 fe80::/112 fe80::/113 fe80::%1/64 8000::/1 ::/1 0fe80::/10 ::/-0"
    ).map(line -> List.of(line.split(" "))).toList();

    private final Random random;

    // The ACLs and requests of one set mostly share these few values, so that they often meet.
    private final List<ResourceType> types;
    private final List<AclOperation> operations;
    private final List<String> names;
    private final List<String> principals;
    private final List<List<String>> hosts;

    private Decisions(Random random) {
        this.random = random;
        types = List.of(any(TYPES));
        operations = List.of(any(OPERATIONS), any(OPERATIONS), any(List.of(AclOperation.DESCRIBE, AclOperation.DESCRIBE_CONFIGS)));
        names = List.of(any(NAMES), any(NAMES));
        principals = List.of(any(PRINCIPALS));
        hosts = List.of(any(HOSTS));
    }

    public static void main(String[] arguments) throws Exception {
        Random random = new Random(Long.parseLong(arguments[0]));
        for (int set = 0; set < SETS; set++) {
            new Decisions(random).printSet();
        }
    }

    private void printSet() throws Exception {
        Set<StandardAcl> acls = new LinkedHashSet<>();
        for (int left = 1 + random.nextInt(ACLS_MAX); left > 0; left--) {
            acls.add(acl());
        }
        System.out.println("set");
        for (StandardAcl acl : acls) {
            print("acl", acl.resourceType().code(), acl.resourceName(), acl.principal(), acl.host(), acl.operation().code(),
                acl.patternType().code(), acl.permissionType().code());
        }

        try (StandardAuthorizer closed = authorizer(acls, false); StandardAuthorizer open = authorizer(acls, true)) {
            for (int request = 0; request < REQUESTS_PER_SET; request++) {
                printRequest(closed, open);
            }
        }
    }

    private void printRequest(StandardAuthorizer closed, StandardAuthorizer open) throws UnknownHostException {
        ResourcePattern resource = new ResourcePattern(mostly(types, TYPES), mostly(names, NAMES), PatternType.LITERAL);
        AclOperation operation = mostly(operations, OPERATIONS);
        String principal = mostly(principals, PRINCIPALS);
        String address = mostly(hosts, HOSTS).get(0);

        AuthorizableRequestContext client = client(principal, InetAddress.getByName(address));
        List<Action> action = List.of(new Action(operation, resource, 1, false, false));
        print("request", resource.resourceType().code(), resource.name(), principal, address, operation.code(),
            closed.authorize(client, action).get(0) == AuthorizationResult.ALLOWED,
            open.authorize(client, action).get(0) == AuthorizationResult.ALLOWED);
    }

    private StandardAcl acl() {
        String name = random.nextInt(8) == 0 ? "*" : mostly(names, NAMES);
        boolean isPrefix = random.nextInt(3) == 0;

        return new StandardAcl(
            mostly(types, TYPES),
            isPrefix ? name.substring(0, 1 + random.nextInt(name.length())) : name,
            isPrefix ? PatternType.PREFIXED : PatternType.LITERAL,
            random.nextInt(4) == 0 ? "User:*" : mostly(principals, PRINCIPALS),
            random.nextInt(3) == 0 ? "*" : any(accepted(mostly(hosts, HOSTS))),
            random.nextInt(4) == 0 ? AclOperation.ALL : mostly(operations, OPERATIONS),
            random.nextInt(4) == 0 ? AclPermissionType.DENY : AclPermissionType.ALLOW);
    }

    /** A controller stores any host without a slash, and the blocks that pass this check. */
    private static List<String> accepted(List<String> hosts) {
        List<String> accepted = new ArrayList<>();
        for (String host : hosts) {
            try {
                if (host.contains("/")) {
                    CidrUtils.validate(host);
                }
                accepted.add(host);
            } catch (IllegalArgumentException refused) {
                continue;
            }
        }
        return accepted;
    }

    private static StandardAuthorizer authorizer(Set<StandardAcl> acls, boolean allowsEveryone) {
        StandardAuthorizer authorizer = new StandardAuthorizer();
        authorizer.configure(Map.of(StandardAuthorizer.ALLOW_EVERYONE_IF_NO_ACL_IS_FOUND_CONFIG, String.valueOf(allowsEveryone)));
        authorizer.withPluginMetrics(new PluginMetricsImpl(new Metrics(), Map.of()));

        acls.forEach(acl -> authorizer.addAcl(Uuid.randomUuid(), acl));
        authorizer.completeInitialLoad();
        return authorizer;
    }

    private static AuthorizableRequestContext client(String principal, InetAddress address) {
        String[] parts = principal.split(":", 2);
        Map<String, Object> answers = Map.of("principal", new KafkaPrincipal(parts[0], parts[1]), "clientAddress", address);
        Class<?>[] type = {AuthorizableRequestContext.class};

        return (AuthorizableRequestContext)
            Proxy.newProxyInstance(Decisions.class.getClassLoader(), type, (proxy, method, arguments) -> answers.get(method.getName()));
    }

    private static void print(Object... fields) {
        System.out.println(String.join(" ", Stream.of(fields).map(String::valueOf).toList()));
    }

    private <T> T mostly(List<T> usual, List<T> all) {
        return any(random.nextInt(10) == 0 ? all : usual);
    }

    private <T> T any(List<T> values) {
        return values.get(random.nextInt(values.size()));
    }
}
