import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.TreeMap;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.Endpoint;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigDef.ConfigKey;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.raft.QuorumConfig;
import org.apache.kafka.server.ProcessRole;
import scala.jdk.javaapi.CollectionConverters;

/**
 * Settings SEED FOLDER: prints random settings of a node, and whether Kafka's KafkaConfig accepts them.
 * FOLDER has the files of the config providers, and is printed as `@PROVIDED@`. No address is looked up or used.
 *
 * A case begins with a line `verdict WORD`, which has Kafka's reason after a refusal. Its other lines are `key=value`.
 *
 * <pre>
 * accepted        KafkaConfig accepts them. `check-start` must say that no setting stops Kafka.
 * refused         KafkaConfig refuses them. `check-start` must say that a setting does.
 * refused-later   KafkaConfig accepts them, but a start would refuse a voter's host, a port, or a setting of one listener.
 *                 `check-start` must say so, too.
 * </pre>
 *
 * The cases have no names of classes and no foreign config providers, because only the class path of the node decides about these.
 * The keys that begin with `internal.` are only for the tests of Kafka, and are left out, too.
 */
public final class Settings {
    private static final int COUNT = 2000;
    private static final String FOLDER = "@PROVIDED@";
    private static final String PROVIDERS = "org.apache.kafka.common.config.provider.";

    private static final String LISTENERS = "listeners";
    private static final String ADVERTISED = "advertised.listeners";
    private static final String MAP = "listener.security.protocol.map";
    private static final String CONTROLLERS = "controller.listener.names";
    private static final String VOTERS = "controller.quorum.voters";
    private static final String BOOTSTRAP = "controller.quorum.bootstrap.servers";
    private static final String INTER_NAME = "inter.broker.listener.name";
    private static final String INTER_PROTOCOL = "security.inter.broker.protocol";

    private static final List<ConfigKey> KEYS =
        new TreeMap<>(KafkaConfig.configDef().configKeys()).values().stream().filter(key -> !key.name.startsWith("internal.")).toList();
    private static final List<ConfigKey> NUMBERS =
        KEYS.stream().filter(key -> key.type.name().matches("BOOLEAN|SHORT|INT|LONG|DOUBLE")).toList();
    private static final List<ConfigKey> LISTS_AND_WORDS =
        KEYS.stream().filter(key -> key.type == ConfigDef.Type.LIST || (key.type == ConfigDef.Type.STRING && key.validator != null)).toList();
    /** Kafka compares the keys of each of these with each other. */
    private static final List<String> FAMILIES = List.of(
        "group\\.consumer\\..*(heartbeat|session).*", "group\\.share\\..*(heartbeat|session\\.).*", "group\\.streams\\..*(heartbeat|session).*",
        "group\\.consumer\\..*assignment.*", "group\\.share\\..*assignment.*", "group\\.streams\\..*assignment.*",
        "group\\.streams\\..*(standby|warmup|task\\.offset).*", "group\\.share\\..*(delivery|lock|size|sessions).*",
        "replica\\.(fetch\\.wait|socket\\.timeout|lag).*", "log\\.(retention|roll)\\..*", "log\\.cleaner\\.(threads|dedupe.*)",
        "queued\\.max\\.request\\.bytes|socket\\.request.*", "connections?\\.(max\\.idle|failed).*");

    private final Dice dice;
    private final Map<String, String> settings = new TreeMap<>();

    private Settings(Dice dice) {
        this.dice = dice;
        makeSound();
        for (int left = dice.oneIn(4) ? 2 : 1; left > 0; left--) {
            change();
        }
    }

    public static void main(String[] arguments) {
        Dice dice = new Dice(Long.parseLong(arguments[0]));
        Set<Map<String, String>> seen = new HashSet<>();

        while (seen.size() < COUNT) {
            Map<String, String> settings = new Settings(dice).settings;
            if (seen.add(settings)) {
                System.out.println("verdict " + judge(settings, arguments[1]));
                settings.forEach((key, value) -> System.out.println(key + "=" + value));
            }
        }
    }

    private static String judge(Map<String, String> settings, String folder) {
        Properties properties = new Properties();
        settings.forEach((key, value) -> properties.put(key, value.replace(FOLDER, folder)));

        String verdict = "refused ";
        try {
            KafkaConfig config = KafkaConfig.fromProps(properties, false);
            verdict = "refused-later ";
            readAsAStartDoes(config);
            return "accepted";
        } catch (RuntimeException error) {
            return verdict + Dice.reason(error).replaceAll(" ?\\S*/.*", "");
        }
    }

    /** KafkaConfig leaves the voters' hosts, the ports, and the settings of single listeners to the first steps of a start. */
    private static void readAsAStartDoes(KafkaConfig config) {
        QuorumConfig.parseVoterConnections(config.quorumConfig().voters());

        List<Endpoint> used = new ArrayList<>(CollectionConverters.asJava(config.listeners()));
        used.forEach(listener -> config.valuesWithPrefixOverride(ListenerName.normalised(listener.listener()).configPrefix()));

        if (config.processRoles().contains(ProcessRole.BrokerRole)) {
            used.addAll(CollectionConverters.asJava(config.effectiveAdvertisedBrokerListeners()));
        }
        if (config.processRoles().contains(ProcessRole.ControllerRole)) {
            used.addAll(CollectionConverters.asJava(config.effectiveAdvertisedControllerListeners()));
        }
        used.forEach(listener -> InetSocketAddress.createUnresolved("host", listener.port()));
    }

    private void makeSound() {
        String roles = dice.any("broker", "controller", "broker,controller");
        boolean isController = roles.contains("controller");
        settings.put("process.roles", roles);
        settings.put("node.id", "1");
        settings.put(dice.any("log.dirs", "log.dirs", "log.dir"), "absent-a,absent-b");
        settings.put(CONTROLLERS, "CONTROLLER");
        if (dice.oneIn(2)) {
            settings.put(VOTERS, (isController ? "1@one:9093," : "") + "2@two:9093");
        } else {
            settings.put(BOOTSTRAP, "one:9093,two:9093");
        }

        List<String> names = new ArrayList<>();
        if (roles.contains("broker")) {
            names.addAll(dice.oneIn(2) ? List.of("PLAINTEXT") : List.of("IN", "OUT"));
        }
        if (isController) {
            names.add("CONTROLLER");
        }
        Map<String, Integer> ports = Map.of("PLAINTEXT", 9092, "IN", 9092, "CONTROLLER", 9093, "OUT", 9094);
        String listeners = String.join(",", names.stream().map(name -> name + "://one:" + ports.get(name)).toList());
        settings.put(LISTENERS, listeners);
        if (dice.oneIn(2)) {
            settings.put(ADVERTISED, listeners);
        }

        if (names.contains("IN")) {
            settings.put(INTER_NAME, "IN");
        }
        if (names.contains("IN") || dice.oneIn(2)) {
            settings.put(MAP, "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,OUT:SSL,IN:" + dice.any("PLAINTEXT", "SASL_SSL"));
        }
    }

    private void change() {
        switch (dice.below(16)) {
            case 0, 1, 2 -> setAny(NUMBERS);
            case 3, 4 -> changeFamily();
            case 5 -> setAny(LISTS_AND_WORDS);
            case 6 -> mistypeList();
            case 7, 8, 9 -> changeListener(dice.any(LISTENERS, ADVERTISED));
            case 10 -> changeQuorum();
            case 11 -> changeProtocols();
            case 12, 13 -> changeBetweenBrokers();
            case 14 -> changeNode();
            default -> useProvider();
        }
    }

    private void setAny(List<ConfigKey> keys) {
        ConfigKey key = dice.any(keys);
        // The default directory may exist on the machine of a test.
        settings.put(key.name, dice.valueOf(key).replace("/tmp/", "absent-"));
    }

    private void changeFamily() {
        String pattern = dice.any(FAMILIES);
        List<ConfigKey> family = NUMBERS.stream().filter(key -> key.name.matches(pattern)).toList();

        for (int left = 1 + dice.below(2); left > 0; left--) {
            long near = dice.any(family).defaultValue instanceof Number usual && !dice.oneIn(6) ? usual.longValue() : 0;
            settings.put(dice.any(family).name, String.valueOf(near + dice.below(3) - 1));
        }
    }

    private void mistypeList() {
        List<String> lists = List.of("process.roles", "log.dirs", "log.dir", LISTENERS, ADVERTISED, CONTROLLERS, VOTERS, BOOTSTRAP, MAP);
        String key = dice.any(lists.stream().filter(settings::containsKey).toList());
        settings.put(key, dice.mistyped(settings.get(key)));
    }

    private void changeListener(String key) {
        List<String> entries = new ArrayList<>(List.of(settings.getOrDefault(key, settings.getOrDefault(LISTENERS, "")).split(",", -1)));
        int at = dice.below(entries.size());
        String entry = entries.get(at);

        switch (dice.below(8)) {
            case 0, 1 -> entries.set(at, entry.replaceFirst("//.*:", "//" + host() + ":"));
            case 2 -> entries.set(at, entry.replaceFirst(":\\d+$", ":" + port()));
            case 3 -> entries.set(at, entry.replaceFirst("^\\w+", name()));
            case 4 -> entries.add(name() + "://" + host() + ":" + dice.any("9092", "9095", "9095"));
            case 5 -> entries.replaceAll(old -> old.replaceFirst("//.*", "//" + dice.any("10.0.0.1", "[::1]", "0.0.0.0", "") + ":9092"));
            case 6 -> entries.remove(at);
            default -> entries.set(at, dice.any(entry.toLowerCase(Locale.ROOT), entry.replace("://", ":"), entry + "/", "one:9092"));
        }
        settings.put(key, String.join(",", entries));
    }

    private void changeQuorum() {
        String address = dice.any(host() + ":9093", host() + ":9093", "one:" + port(), "CONTROLLER://one:9093", "one");
        switch (dice.below(5)) {
            case 0, 1 -> settings.put(VOTERS, dice.any("1@", "1@", "2@", "2@two:9093,1@", "1@one:9093,1@", "x@", "", "1@2@") + address);
            case 2, 3 -> settings.put(BOOTSTRAP, dice.any("", "", "two:9093,", "1@") + address);
            default -> settings.remove(dice.any(VOTERS, BOOTSTRAP));
        }
    }

    private void changeProtocols() {
        String map = settings.getOrDefault(MAP, "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT");
        switch (dice.below(6)) {
            case 0 -> settings.remove(MAP);
            case 1 -> settings.put(MAP, dice.any(map.toLowerCase(Locale.ROOT), map.replace(":", " : "), map.replace(":", "="), name() + ":SSL"));
            case 2 -> settings.put(MAP, map + "," + name() + ":" + protocol());
            case 3 -> settings.put(MAP, name() + ":" + protocol() + "," + map);
            default -> settings.put(CONTROLLERS, dice.any(name(), "CONTROLLER," + name(), "controller"));
        }
    }

    private void changeBetweenBrokers() {
        String mechanisms = dice.any("PLAIN", "GSSAPI", "PLAIN, GSSAPI", "plain", "", "PLAIN,");
        switch (dice.below(7)) {
            case 0 -> settings.put(INTER_NAME, dice.oneIn(8) ? "" : name());
            case 1 -> settings.remove(INTER_NAME);
            case 2 -> settings.put(INTER_PROTOCOL, protocol());
            case 3 -> settings.put("listener.name." + dice.any("in", "out", "IN", "other") + ".sasl.enabled.mechanisms", mechanisms);
            case 4 -> settings.put(MAP, "CONTROLLER:SSL,OUT:SSL,IN:SASL_PLAINTEXT,PLAINTEXT:SASL_PLAINTEXT");
            case 5 -> settings.put(INTER_PROTOCOL, "SASL_SSL");
            default -> settings.put("sasl.mechanism.inter.broker.protocol", dice.any("PLAIN", "GSSAPI", "gssapi"));
        }
        if (dice.oneIn(2)) {
            settings.put("sasl.enabled.mechanisms", mechanisms);
        }
    }

    private void changeNode() {
        switch (dice.below(9)) {
            case 0 -> settings.put("process.roles", dice.any("broker", "controller", "controller,broker", "Broker", "observer"));
            case 1 -> settings.put(dice.any("node.id", "broker.id"), dice.any("1", "01", "2", "-1", ""));
            case 2 -> settings.remove(dice.any("process.roles", "node.id", CONTROLLERS, LISTENERS));
            case 3 -> settings.put("controller.quorum.auto.join.enable", dice.any("true", "false", "True"));
            case 4 -> settings.put("early.start.listeners", dice.any(name(), "CONTROLLER", "CONTROLLER," + name()));
            case 5 -> settings.put("cordoned.log.dirs", dice.any("*", "*,*", "*,absent-a", "absent-b", "absent-a/", "other"));
            case 6 -> settings.put("listener.name." + dice.any("plaintext", "controller", "other") + ".max.connections", dice.any("5", "x", "-1"));
            default -> {
                settings.put("max.connections.per.ip", dice.any("0", "5"));
                settings.put("max.connections.per.ip.overrides", dice.any("", "10.0.0.1:5", "one:5, ::1:6,", "10.0.0.1", "10.0.0.0/8:5", "one:x"));
            }
        }
    }

    private void useProvider() {
        settings.put("config.providers", dice.any("file,dir,env", "file,dir,env", "file,dir,env", "file, dir", "file,file", "file,", "env"));
        settings.put("config.providers.file.class", PROVIDERS + "FileConfigProvider" + (dice.oneIn(12) ? " " : ""));
        settings.put("config.providers.dir.class", PROVIDERS + "DirectoryConfigProvider");
        settings.put("config.providers.env.class", PROVIDERS + "EnvVarConfigProvider");
        if (dice.oneIn(4)) {
            settings.put("config.providers." + dice.any("file", "dir") + ".param.allowed.paths", dice.any(FOLDER, FOLDER + "/number", "relative"));
        }

        String file = "${file:" + FOLDER + "/values:";
        String value = dice.any(
            file + "number}", file + "number}", file + "word}", file + "empty}", file + "listener}", file + "absent}",
            "${file:" + FOLDER + "/absent:number}", "${dir:" + FOLDER + ":number}", "${dir:" + FOLDER + ":absent}",
            "${env:KRAFTLOG_NEVER_SET}", "${env:path:KRAFTLOG_NEVER_SET}");
        settings.put(dice.any("num.io.threads", "num.io.threads", "ssl.key.password", "broker.rack", ADVERTISED), value);
    }

    private String name() {
        return dice.any("PLAINTEXT", "CONTROLLER", "IN", "OUT", "SSL", "SASL_SSL", "OTHER", "plaintext", "in");
    }

    private String protocol() {
        return dice.any("PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL", "ssl", "TLS", "");
    }

    private String host() {
        return dice.any("", "0.0.0.0", "[0.0.0.0]", "10.0.0.1", "[::1]", "::1", "[::]", "localhost", "my_host.example", "a b", "<host>", "{host}");
    }

    private String port() {
        return dice.any("0", "9092", "9093", "9095", "65535", "65536", "-1", "+9095", "", "x", "2147483648");
    }
}
