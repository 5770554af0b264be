import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.FutureTask;

/**
 * A thread that creates, deletes, grows, and moves the topics of the brokers 11 and 12, and writes records after each change.
 *
 * At any moment, each record in its file is acknowledged, and nobody has asked to delete its topic.
 */
final class Churn {
    /** They are few, so that a deleted topic soon returns with another id. */
    private static final List<String> NAMES = List.of("orders", "payments", "clicks", "users", "stock", "mails");
    private static final List<String> REPLICAS = List.of("11", "12", "11:12", "12:11");
    private static final List<String> CHANGES = List.of("delete", "grow", "move", "move", "move-directory");
    private static final int NEW_PARTITIONS_MAX = 8;

    private final Topics topics;
    private final Producers producers;
    private final LedgerFile ledgerFile;
    private final Random random;
    private final Path file;
    /** The replicas of each topic that exists. All its partitions have the same. */
    private final Map<String, String> replicas = new TreeMap<>();
    private final FutureTask<String> task = new FutureTask<>(this::run);
    private volatile int changes;
    private volatile boolean stops;

    Churn(Topics topics, Producers producers, LedgerFile ledgerFile, long seed, Path file) {
        this.topics = topics;
        this.producers = producers;
        this.ledgerFile = ledgerFile;
        this.random = new Random(seed);
        this.file = file;
        new Thread(task, "churn").start();
    }

    /** Waits until this many changes are complete. */
    void awaitChanges(int count) throws Exception {
        Cluster.await(() -> changes >= count || task.isDone() ? null : "change " + (changes + 1) + " does not end");
        if (task.isDone()) task.get();
    }

    /** Returns the number of changes of each kind. */
    String stop() throws Exception {
        stops = true;
        return task.get();
    }

    private String run() throws Exception {
        Map<String, Integer> counts = new TreeMap<>();
        for (; !stops; changes++) {
            String name = pick(NAMES);
            String change = replicas.containsKey(name) ? pick(CHANGES) : "create";
            System.err.println("churn: " + change + " " + name);
            perform(change, name);
            counts.merge(change, 1, Integer::sum);

            if (replicas.containsKey(name)) producers.produce(List.of(name));
            ledgerFile.write(file, replicas.keySet());
        }
        return counts.toString().replaceAll("[{}]", "");
    }

    private void perform(String change, String name) throws Exception {
        switch (change) {
            case "create" -> {
                replicas.put(name, pick(REPLICAS));
                List<String> partitions = Collections.nCopies(1 + random.nextInt(NEW_PARTITIONS_MAX), replicas.get(name));
                topics.create(name, String.join(",", partitions), List.of());
            }
            case "delete" -> {
                replicas.remove(name);
                ledgerFile.write(file, replicas.keySet());
                topics.delete(name);
            }
            case "grow" -> topics.grow(name, replicas.get(name));
            case "move" -> {
                replicas.put(name, pick(REPLICAS.stream().filter(other -> !other.equals(replicas.get(name))).toList()));
                topics.moveAll(name, replicas.get(name));
            }
            case "move-directory" -> topics.moveDirectory(name, pick(Topics.brokers(replicas.get(name))), true);
            default -> throw new IllegalArgumentException(change);
        }
    }

    private <T> T pick(List<T> choices) { return choices.get(random.nextInt(choices.size())); }
}
