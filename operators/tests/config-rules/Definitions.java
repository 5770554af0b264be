import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.config.ConfigDef.ConfigKey;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.server.config.DynamicBrokerConfig;
import org.apache.kafka.server.config.DynamicConfig;

/** Prints the table of the settings of Kafka's server. `operators/tools/src/check/definitions.rs` explains and reads it. */
public final class Definitions {
    private static final Pattern RANGE = Pattern.compile("\\[([^,]+),\\.\\.\\.(?:,([^,]+))?](?: or (.+))?");
    private static final Pattern WORDS = Pattern.compile("(?:\\(case insensitive\\) )?\\[([\\w, ]+)]");

    public static void main(String[] arguments) {
        System.out.println("# Written by operators/tests/config-rules/renew from the ConfigDef of Apache Kafka 4.4.0.");
        for (ConfigKey key : all().values()) {
            List<String> row = new ArrayList<>(List.of(key.name, scope(key.name), key.type.name()));
            if (key.defaultValue instanceof Number) {
                row.add("default=" + key.defaultValue);
            }
            row.addAll(rules(key));
            System.out.println(String.join(" ", row));
        }
    }

    static Map<String, ConfigKey> all() {
        Map<String, ConfigKey> keys = new TreeMap<>(DynamicConfig.Broker.configKeys());
        keys.putAll(KafkaConfig.configDef().configKeys());
        return keys;
    }

    static String scope(String name) {
        if (!DynamicConfig.Broker.names().contains(name)) {
            return "read-only";
        }
        if (!KafkaConfig.configDef().names().contains(name)) {
            return "only-dynamic";
        }
        Properties alone = new Properties();
        alone.put(name, "");
        return DynamicBrokerConfig.perBrokerConfigs(alone).isEmpty() ? "cluster-wide" : "per-broker";
    }

    /** The lowest value, the highest one, and one more that is allowed. Each can be null. */
    static String[] range(ConfigKey key) {
        Matcher range = RANGE.matcher(String.valueOf(key.validator));
        return range.matches() ? new String[] {range.group(1), range.group(2), range.group(3)} : new String[3];
    }

    static List<String> words(ConfigKey key) {
        Matcher words = WORDS.matcher(String.valueOf(key.validator));
        return words.matches() ? Stream.of(words.group(1).split(", ")).sorted().toList() : List.of();
    }

    private static List<String> rules(ConfigKey key) {
        List<String> rules = new ArrayList<>();
        String[] range = range(key);
        String[] labels = {"min=", "max=", "also="};
        for (int at = 0; at < range.length; at++) {
            if (range[at] != null) {
                rules.add(labels[at] + range[at]);
            }
        }

        List<String> words = words(key);
        if (!words.isEmpty()) {
            rules.add("words=" + String.join(",", words));
        }
        if (key.validator instanceof ConfigDef.CaseInsensitiveValidString) {
            rules.add("any-case");
        }

        boolean isList = key.validator instanceof ConfigDef.ValidList;
        if ((isList || key.validator instanceof ConfigDef.NonEmptyString) && parse(key, "") == null) {
            rules.add("not-empty");
        }
        if (isList) {
            String entry = words.isEmpty() ? "a" : words.get(0);
            if (parse(key, entry + ",") == null) {
                rules.add("no-empty-entry");
            }
            if (List.of(entry).equals(parse(key, entry + "," + entry))) {
                rules.add("merges-duplicates");
            }
        }
        return rules;
    }

    /** Returns null if Kafka refuses the value. */
    private static Object parse(ConfigKey key, String value) {
        ConfigDef alone = new ConfigDef();
        alone.configKeys().put(key.name, key);
        try {
            return alone.parse(Map.of(key.name, value)).get(key.name);
        } catch (ConfigException refused) {
            return null;
        }
    }
}
