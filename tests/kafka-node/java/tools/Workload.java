package kraftlog;

import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.CreateTopicsOptions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;

/**
 * `Workload BROKER STOP_FILE` creates topics until the file exists, and writes one record to each. It prints the name of a topic when
 * the controller has acknowledged it. At the end, it fails unless a consumer gets each record once.
 */
public final class Workload {
    private static final int REQUEST_MS_MAX = 5_000;
    private static final int WAIT_MS_MAX = 300_000;
    private static final int PAUSE_MS = 200;

    private Workload() { }

    public static void main(String[] args) throws ExecutionException, InterruptedException {
        Map<String, Object> config =
            Map.of("bootstrap.servers", args[0], "max.block.ms", WAIT_MS_MAX, "delivery.timeout.ms", WAIT_MS_MAX);
        List<String> topics = new ArrayList<>();

        try (var admin = Admin.create(config); var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            for (int number = 0; !Files.exists(Path.of(args[1])); number++) {
                String topic = "topic-" + number;
                if (create(admin, topic)) {
                    System.out.println(topic);
                    producer.send(new ProducerRecord<>(topic, topic)).get();
                    topics.add(topic);
                }
                Thread.sleep(PAUSE_MS);
            }
        }

        List<String> values = readAll(config, topics);
        Collections.sort(values);
        Collections.sort(topics);
        if (!values.equals(topics)) {
            throw new IllegalStateException(topics.size() + " records were acknowledged, but the consumer got " + values);
        }
    }

    /** False if it was not acknowledged, as during an election. The topic may exist anyway. */
    private static boolean create(Admin admin, String topic) throws InterruptedException {
        try {
            admin.createTopics(List.of(new NewTopic(topic, 1, (short) 1)), new CreateTopicsOptions().timeoutMs(REQUEST_MS_MAX)).all().get();
            return true;
        } catch (ExecutionException e) {
            System.err.println(topic + " was not acknowledged: " + e.getCause());
            return false;
        }
    }

    private static List<String> readAll(Map<String, Object> config, List<String> topics) {
        List<TopicPartition> partitions = topics.stream().map(topic -> new TopicPartition(topic, 0)).toList();
        List<String> values = new ArrayList<>();

        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(partitions);
            consumer.seekToBeginning(partitions);

            long count = consumer.endOffsets(partitions).values().stream().mapToLong(Long::longValue).sum();
            while (values.size() < count) {
                consumer.poll(Duration.ofSeconds(1)).forEach(record -> values.add(record.value()));
            }
        }
        return values;
    }
}
