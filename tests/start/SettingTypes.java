import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kafka.server.KafkaConfig;

/** Prints the table of server settings that are numbers or booleans. */
public class SettingTypes {
    private static final Pattern RANGE = Pattern.compile("\\[([^,]+),\\.\\.\\.(?:,([^,]+))?]");

    public static void main(String[] args) {
        System.out.println("# Key, type, and the lowest and highest value, from the ConfigDef of Apache Kafka 4.4.0.");
        new TreeMap<>(KafkaConfig.configDef().configKeys()).forEach((name, key) -> {
            if (key.type.name().matches("BOOLEAN|SHORT|INT|LONG|DOUBLE")) {
                Matcher range = RANGE.matcher(String.valueOf(key.validator));
                System.out.println((name + " " + key.type + (range.matches() ? range.replaceAll(" $1 $2") : "")).strip());
            }
        });
    }
}
