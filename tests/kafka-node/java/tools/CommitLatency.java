package kraftlog;

import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.metadata.TopicRecord;
import org.apache.kafka.server.common.ApiMessageAndVersion;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/**
 * Measures the time from an append to its commit in a quorum on Kafka's log, and in one on the engine. One client appends one
 * TopicRecord at a time. The two take turns, so that both meet the same changes in the speed of the disk.
 */
public final class CommitLatency {
    private static final int WARM_UP_TURNS = 15;
    private static final int TURNS = 20;
    private static final int COMMITS_IN_TURN = 1_000;

    private CommitLatency() { }

    /** The threads of the quorums would keep the JVM alive. */
    public static void main(String[] args) {
        try {
            compare();
            System.exit(0);
        } catch (IOException | InterruptedException | RuntimeException e) {
            e.printStackTrace();
            System.exit(1);
        }
    }

    private static void compare() throws IOException, InterruptedException {
        var onKafka = new LocalQuorum(false);
        var onEngine = new LocalQuorum(true);
        for (int turn = 0; turn < WARM_UP_TURNS; turn++) {
            measure(onKafka);
            measure(onEngine);
        }

        List<Long> ofKafka = new ArrayList<>();
        List<Long> ofEngine = new ArrayList<>();
        for (int turn = 0; turn < TURNS; turn++) {
            ofKafka.addAll(measure(onKafka));
            ofEngine.addAll(measure(onEngine));
        }
        System.out.printf("%d commits each; Kafka's log: %s; kraftlog: %s%n", ofKafka.size(), summary(ofKafka), summary(ofEngine));
    }

    /** In nanoseconds. */
    private static List<Long> measure(LocalQuorum quorum) throws InterruptedException {
        List<Long> times = new ArrayList<>();
        for (int number = 0; number < COMMITS_IN_TURN; number++) {
            var topic = new TopicRecord().setName("orders-" + number).setTopicId(Uuid.randomUuid());

            long begun = System.nanoTime();
            quorum.commit(new ApiMessageAndVersion(topic, (short) 0));
            times.add(System.nanoTime() - begun);
        }
        return times;
    }

    private static String summary(List<Long> times) {
        List<Long> sorted = times.stream().sorted().toList();
        return "median %d us, p99 %d us".formatted(sorted.get(sorted.size() / 2) / 1000, sorted.get(sorted.size() * 99 / 100) / 1000);
    }
}
