import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.apache.kafka.common.config.ConfigDef.ConfigKey;

/**
 * Changes SEED: prints random reverts of the dynamic configs of a broker, and whether a real one applies them.
 *
 * A case begins with a line `verdict WORD`, which has Kafka's reason after a refusal. Its other lines are `earlier OWNER key=value`,
 * `live OWNER key=value`, and `selected OWNER key`. The owner is `own` for broker 1, and `all` for the default of all brokers.
 * The broker gets the earlier configs, then the live ones, and then the earlier values of the selected keys. A number of threads changes
 * in one jump or in steps. `revert` sees neither that, nor the broker's file.
 *
 * <pre>
 * accepted   The broker applies the result. `revert` must send it, but a jump of threads may wait for a second revert.
 * ignored    It leaves a selected config out, and applies the others. `revert` must mark an item as `mayBeRefused`.
 * refused    It applies nothing. `revert` must hold or mark an item.
 * </pre>
 *
 * The cases leave out:
 *
 * - What operators/replica/src/revert/broker_rules.rs assumes, because no metadata shows it: a broker that has refused both the earlier
 *   and the live configs, and a file with a local retention, a copy lag, `max.connections.per.ip=0`, or a buffer that is too small for
 *   the cleaner's threads.
 * - A number of threads that has gone elsewhere between the two states, and has returned by a jump.
 * - Host names in `max.connections.per.ip.overrides`, which the broker looks up.
 * - Changes of `listeners`, real key stores, and plugins. `revert` marks each change of listeners and plugins. It marks one of TLS or
 *   SASL only beside a retention that must grow.
 * - The parts of a controller, and those of remote storage beyond their numbers of threads.
 */
public final class Changes {
    private static final int COUNT_PER_FILE = 500;
    private static final String THREADS = ".*(threads.*|thread\\.pool\\.size|replica\\.fetchers)";

    /** What the broker has in its server.properties. A revert cannot see that. */
    private static final List<Map<String, String>> FILES = List.of(
        Map.of("log.cleaner.dedupe.buffer.size", "20000000", "num.io.threads", "2", "num.network.threads", "1", "background.threads", "2"),
        Map.of("log.cleaner.dedupe.buffer.size", "20000000", "num.replica.fetchers", "4", "listener.name.out.num.network.threads", "2",
            "log.retention.ms", "2000", "log.retention.bytes", "2000", "max.connections.per.ip.overrides", "127.0.0.1:9"));

    private static final Map<String, ConfigKey> KEYS = Definitions.all();
    private static final List<String> CLUSTER_WIDE =
        KEYS.keySet().stream().filter(name -> Definitions.scope(name).matches("cluster-wide|only-dynamic")).toList();
    private static final List<String> POOLS = CLUSTER_WIDE.stream().filter(name -> name.matches(THREADS)).toList();

    // The configs of one case mostly come from one family, so that they often meet.
    private static final List<List<String>> RETENTIONS = List.of(
        List.of("log.retention.ms", "log.local.retention.ms", "log.remote.copy.lag.ms"),
        List.of("log.retention.bytes", "log.local.retention.bytes", "log.remote.copy.lag.bytes"));
    private static final List<List<String>> FAMILIES = List.of(
        List.of("num.network.threads", "listener.name.in.num.network.threads", "listener.name.out.num.network.threads"),
        List.of("log.cleaner.threads", "log.cleaner.dedupe.buffer.size", "log.cleaner.io.buffer.size", "log.cleaner.io.buffer.load.factor"),
        List.of("max.connections.per.ip", "max.connections.per.ip.overrides"),
        List.of("max.connections", "max.connection.creation.rate", "listener.name.in.max.connections", "listener.name.other.max.connections"),
        List.of("log.roll.ms", "log.roll.jitter.ms", "log.flush.interval.ms", "log.retention.hours", "unknown.to.kafka"),
        List.of("cordoned.log.dirs", "listener.security.protocol.map", "metric.reporters", "ssl.keystore.type",
            "listener.name.in.ssl.keystore.type", "listener.name.in.connections.max.reauth.ms"));

    /** A config of the broker itself, or of all brokers. */
    private record Place(boolean isOwn, String name) implements Comparable<Place> {
        @Override
        public String toString() {
            return (isOwn ? "own " : "all ") + name;
        }

        @Override
        public int compareTo(Place other) {
            return toString().compareTo(other.toString());
        }
    }

    private final Dice dice;
    private final Broker broker;
    private final List<String> family;
    private final Map<Place, String> stored = new TreeMap<>();
    private final List<String> lines = new ArrayList<>();
    /** Why the broker refuses the stored configs, or null. */
    private String refusal;

    private Changes(Dice dice, Broker broker) {
        this.dice = dice;
        this.broker = broker;
        family = switch (dice.below(7)) {
            case 0 -> List.of(dice.any(POOLS), dice.any(POOLS), "log.retention.ms");
            case 1 -> List.of(dice.any(CLUSTER_WIDE), dice.any(CLUSTER_WIDE));
            case 2, 3 -> dice.any(RETENTIONS);
            default -> dice.any(FAMILIES);
        };
    }

    public static void main(String[] arguments) {
        int status = 0;
        try {
            printAll(new Dice(Long.parseLong(arguments[0])));
        } catch (Exception error) {
            error.printStackTrace();
            status = 1;
        }
        // The brokers would keep the process alive.
        Runtime.getRuntime().halt(status);
    }

    private static void printAll(Dice dice) throws Exception {
        for (Map<String, String> file : FILES) {
            Broker broker = new Broker("data-" + FILES.indexOf(file), file);
            Set<List<String>> seen = new HashSet<>();

            while (seen.size() < COUNT_PER_FILE) {
                Changes changes = new Changes(dice, broker);
                if (changes.play() && seen.add(changes.lines)) {
                    changes.lines.forEach(System.out::println);
                }
            }
        }
    }

    /** Returns false if the case is of no use. */
    private boolean play() throws Exception {
        for (int left = 1 + dice.below(4); left > 0; left--) {
            Place place = place();
            stored.put(place, value(place.name));
        }
        Map<Place, String> earlier = new TreeMap<>(stored);
        if (!broker.reset(configs(false, THREADS), configs(true, THREADS))) {
            return false;
        }
        send(false);
        send(true);
        boolean wasApplied = refusal == null;

        List<Place> changed = makeMistakes(earlier);
        if (changed.isEmpty() || (!wasApplied && refusal != null)) {
            return false;
        }
        earlier.forEach((place, value) -> lines.add("earlier " + place + "=" + value));
        stored.forEach((place, value) -> lines.add("live " + place + "=" + value));

        if (changed.size() > 1 && dice.oneIn(2)) {
            changed.remove(dice.below(changed.size()));
        }
        lines.add(0, "verdict " + revert(changed, earlier));
        // Refusals are rare, so all of them are kept.
        return refusal != null || dice.oneIn(2);
    }

    /** Returns the configs that differ now. */
    private List<Place> makeMistakes(Map<Place, String> earlier) {
        List<Place> changed = new ArrayList<>();
        for (int left = 1 + dice.below(3); left > 0; left--) {
            Place place = dice.oneIn(3) ? place() : dice.any(List.copyOf(earlier.keySet()));
            String value = dice.oneIn(6) ? null : value(place.name);
            if (changed.contains(place) || Objects.equals(value, earlier.get(place))) {
                continue;
            }

            if (place.name.matches(THREADS) && dice.oneIn(2)) {
                approach(place, value);
            }
            store(place, value);
            send(place.isOwn);
            changed.add(place);
        }
        return changed;
    }

    /** Halves or doubles a number of threads until it is near the goal. */
    private void approach(Place place, String goal) {
        if (goal == null || !goal.matches("[1-9]\\d*") || !stored.getOrDefault(place, "").matches("[1-9]\\d*")) {
            return;
        }
        int to = Integer.parseInt(goal);
        int count = Integer.parseInt(stored.get(place));
        while (to > count * 2 || to < count / 2) {
            count = to > count ? count * 2 : count / 2;
            store(place, String.valueOf(count));
            send(place.isOwn);
        }
    }

    private String revert(List<Place> selected, Map<Place, String> earlier) {
        boolean isIgnored = false;
        for (Place place : selected) {
            lines.add("selected " + place);
            store(place, earlier.get(place));
            isIgnored |= earlier.containsKey(place) && broker.ignores(place.isOwn, place.name, earlier.get(place));
        }

        selected.stream().map(Place::isOwn).distinct().sorted().forEach(this::send);
        return refusal != null ? "refused " + refusal : isIgnored ? "ignored" : "accepted";
    }

    private void store(Place place, String value) {
        stored.compute(place, (same, old) -> value);
    }

    private void send(boolean isOwn) {
        refusal = broker.update(isOwn, configs(isOwn, ".*"));
    }

    private Map<String, String> configs(boolean isOwn, String pattern) {
        Map<String, String> configs = new TreeMap<>();
        stored.forEach((place, value) -> {
            if (place.isOwn == isOwn && place.name.matches(pattern)) {
                configs.put(place.name, value);
            }
        });
        return configs;
    }

    private Place place() {
        String name = dice.any(dice.oneIn(8) ? CLUSTER_WIDE : family);
        return new Place(dice.oneIn(CLUSTER_WIDE.contains(name) ? 4 : 2), name);
    }

    /** No value makes the broker look up a name, or use much memory. */
    private String value(String name) {
        if (name.matches(THREADS)) {
            return dice.oneIn(15) ? dice.any("0", "x") : dice.any("1", "2", "2", "3", "4", "4", "5", "8", "9");
        }
        if (name.matches("log\\.(local\\.retention|retention|remote\\.copy\\.lag)\\..*")) {
            return dice.oneIn(3) ? dice.any("-3", "-2", "-2", "-1", "-1", "0") : dice.any("1000", "2000", "3000");
        }
        return switch (name) {
            case "log.cleaner.dedupe.buffer.size" -> dice.any("1048576", "1048577", "3000000", "5000000", "20000000");
            case "log.cleaner.io.buffer.size" -> dice.any("-1", "0", "1", "65536");
            case "max.connections.per.ip" -> dice.any("0", "0", "5", "9", "-1");
            case "max.connections.per.ip.overrides" -> dice.any("", "", "127.0.0.1:5", "127.0.0.1:5, ::1:6", "127.0.0.1", "127.0.0.0/8:5");
            case "cordoned.log.dirs" -> dice.any("", "*", broker.logDir, "other", "*," + broker.logDir);
            case "listener.security.protocol.map" -> dice.any("IN:PLAINTEXT,OUT:", "OUT:PLAINTEXT,IN:") + dice.any("PLAINTEXT", "SSL") + ",CONTROLLER:PLAINTEXT";
            case "metric.reporters" -> dice.any("", "no.such.Reporter");
            default -> KEYS.containsKey(name) ? dice.valueOf(KEYS.get(name)) : dice.any("0", "5", "9");
        };
    }
}
