import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import org.apache.kafka.common.config.ConfigDef.ConfigKey;

/** Random choices, and random values for a key of Kafka's ConfigDef. */
final class Dice {
    private static final List<String> ODD_NUMBERS = List.of(
        "", "x", "1.5", "1e3", "10s", "\"5\"", "5 # five", "+5", " 5 ", "05", "0x10", "1_000", "32768", "2147483648", "9223372036854775808");
    private static final List<String> ODD_DOUBLES = List.of("0.25", ".5", "1.", "0.5d", "0.5ff", "0,5", "NaN", "nan", "Infinity", "inf", "-1e-3");

    private final Random random;

    Dice(long seed) {
        random = new Random(seed);
    }

    int below(int end) {
        return random.nextInt(end);
    }

    boolean oneIn(int count) {
        return below(count) == 0;
    }

    <T> T any(List<T> values) {
        return values.get(below(values.size()));
    }

    String any(String... values) {
        return any(List.of(values));
    }

    /** A value at the limits of the key, or one that is mistyped. */
    String valueOf(ConfigKey key) {
        List<String> words = Definitions.words(key);
        return switch (key.type) {
            case BOOLEAN -> any("true", "false", "true", "false", "TRUE", " False ", "yes", "1", "");
            case SHORT, INT, LONG -> oneIn(5) ? any(ODD_NUMBERS) : number(key);
            case DOUBLE -> oneIn(2) ? any(ODD_DOUBLES) : number(key);
            case LIST -> mistyped(String.join(",", entries(key, words)));
            default -> words.isEmpty() ? any("a", "") : any(any(words), any(words), otherCase(any(words)), "other", "");
        };
    }

    /** The same list, or one with a mistake that a template or a person makes. */
    String mistyped(String list) {
        String first = list.split(",", -1)[0];
        return any(list, list, "", " ", ",", list + ",", "," + list, list + ",," + first, list + "," + first, " " + list.replace(",", " , ") + " ");
    }

    private String number(ConfigKey key) {
        List<String> near = new ArrayList<>(List.of("0"));
        for (String limit : Definitions.range(key)) {
            if (limit != null) {
                near.add(limit);
            }
        }
        if (key.defaultValue instanceof Integer || key.defaultValue instanceof Long) {
            long usual = ((Number) key.defaultValue).longValue();
            near.addAll(List.of(String.valueOf(usual), String.valueOf(usual), String.valueOf(usual / 2)));
        }
        return new BigDecimal(any(near)).add(BigDecimal.valueOf(any(List.of(-1, 0, 0, 1)))).toPlainString();
    }

    private List<String> entries(ConfigKey key, List<String> words) {
        if (!words.isEmpty()) {
            return List.of(any(words), oneIn(6) ? "other" : any(words));
        }
        if (key.defaultValue instanceof List<?> usual && !usual.isEmpty()) {
            return usual.stream().map(String::valueOf).toList();
        }
        return List.of("a", "b");
    }

    private static String otherCase(String word) {
        String lower = word.toLowerCase(Locale.ROOT);
        return word.equals(lower) ? word.toUpperCase(Locale.ROOT) : lower;
    }

    /** The innermost cause, as one short line. */
    static String reason(Throwable error) {
        if (error.getCause() != null) {
            return reason(error.getCause());
        }
        String text = String.valueOf(error.getMessage()).replaceAll("\\s+", " ").replaceFirst(".*Exception: ", "");
        return text.substring(0, Math.min(text.length(), 110));
    }
}
