import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;

/** A member of a share group. It is a program of its own, because it does not compile with the older releases. */
public final class ShareGroup {
    private ShareGroup() {}

    /** SERVERS GROUP TOPIC FROM TO: the group must get exactly the offsets from FROM to before TO of the only partition. It accepts them. */
    public static void main(String[] args) throws Exception {
        List<Long> expected = LongStream.range(Long.parseLong(args[3]), Long.parseLong(args[4])).boxed().toList();
        List<Long> read = new ArrayList<>();
        Map<String, Object> settings = Map.of("bootstrap.servers", args[0], "group.id", args[1]);
        try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(args[2]));
            Cluster.await(() -> {
                consumer.poll(Duration.ofMillis(200)).forEach(record -> read.add(record.offset()));
                for (var error : consumer.commitSync().values())
                    if (error.isPresent()) throw error.get();
                return read.size() < expected.size() ? "the share group got only the offsets " + read : null;
            });
        }
        if (!read.equals(expected)) throw new IllegalStateException("the share group got the offsets " + read + " instead of " + expected);
    }
}
