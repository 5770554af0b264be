import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.FutureTask;

/** One producer and one consumer of a topic that keep running through the loss and the restore. Any error of either fails the drill. */
final class Stream {
    private final Ledger ledger;
    private final String topic;
    private final List<Ledger.Entry> read = new CopyOnWriteArrayList<>();
    private final FutureTask<Void> writer;
    private final FutureTask<Void> reader;
    private volatile boolean writes = true;
    private volatile boolean reads = true;

    Stream(Ledger ledger, String topic, Producers producers, Consumers consumers) {
        this.ledger = ledger;
        this.topic = topic;
        writer = start(() -> write(producers));
        reader = start(() -> read(consumers));
    }

    /** Waits until the consumer has read this many more records. */
    void awaitMore(int records) throws Exception { awaitRead(read.size() + records); }

    /** Stops both, and fails unless the consumer has read each acknowledged record once. Returns their number. */
    int stop() throws Exception {
        writes = false;
        writer.get();
        awaitRead(ledger.required(topic).size());
        reads = false;
        reader.get();
        List<String> differences = ledger.differences(topic, read);
        if (!differences.isEmpty()) throw new IllegalStateException("for the running consumer, " + String.join("; ", differences));
        return read.size();
    }

    private void awaitRead(int records) throws Exception {
        Cluster.await(() -> read.size() >= records || reader.isDone() || (writes && writer.isDone()) ? null
            : "the running consumer has " + read.size() + " of " + records + " records");
        // These calls throw the error that has ended a thread.
        if (writer.isDone()) writer.get();
        if (reader.isDone()) reader.get();
    }

    private Void write(Producers producers) throws Exception {
        try (KafkaProducer<String, String> producer = producers.open("linger.ms", 0)) {
            while (writes) {
                for (TopicPartition partition : ledger.partitions(List.of(topic))) {
                    String value = ledger.nextValue("stream");
                    long offset = producer.send(new ProducerRecord<>(topic, partition.partition(), "key", value)).get().offset();
                    ledger.acknowledge(topic, new Ledger.Entry(partition.partition(), offset, "key", value));
                }
                Thread.sleep(50);
            }
        }
        return null;
    }

    private Void read(Consumers consumers) {
        // Without a reset, a log that was cut below the position of the consumer is an error.
        try (KafkaConsumer<String, String> consumer = consumers.open("auto.offset.reset", "none")) {
            consumer.assign(ledger.partitions(List.of(topic)));
            for (TopicPartition partition : consumer.assignment()) consumer.seek(partition, 0);
            while (reads) consumer.poll(Duration.ofMillis(200)).forEach(record -> read.add(Consumers.entry(record)));
        }
        return null;
    }

    private static FutureTask<Void> start(Callable<Void> work) {
        FutureTask<Void> task = new FutureTask<>(work);
        new Thread(task).start();
        return task;
    }
}
