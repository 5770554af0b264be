import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;
import org.apache.kafka.common.utils.internals.Exit;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Starts a Kafka node for each pair of arguments FOLDER CLIENT_SETTING, and writes `verdict` and `kafka.log` to the folder.
 * The nodes share this process, because loading Kafka's classes takes longer than a start.
 */
public final class Starts {
    private static final int NEXT_SECONDS = 10;
    private static final int HANGS_SECONDS = 90;
    /** All threads of a node inherit it. */
    private static final InheritableThreadLocal<Starts> NODE = new InheritableThreadLocal<>();

    private final Path folder;
    private final ByteArrayOutputStream log = new ByteArrayOutputStream();
    private final CompletableFuture<String> verdict = new CompletableFuture<>();
    private volatile boolean hasStopped;

    private Starts(Path folder) { this.folder = folder; }

    public static void main(String[] args) throws IOException {
        PrintStream errors = System.err;
        System.setErr(new PrintStream(new OutputStream() {
            @Override public void write(int b) throws IOException { (NODE.get() == null ? errors : NODE.get().log).write(b); }
        }));
        // Messages are lost while another thread initializes the logging.
        org.slf4j.LoggerFactory.getILoggerFactory();
        Exit.setExitProcedure((status, message) -> NODE.get().stop());
        Exit.setHaltProcedure((status, message) -> NODE.get().stop());
        List<Starts> nodes = new ArrayList<>();
        for (int i = 0; i < args.length; i += 2) {
            Starts node = new Starts(Path.of(args[i]));
            nodes.add(node);
            node.start(args[i + 1].split("="));
        }
        for (Starts node : nodes) node.verdict.join();
        for (Starts node : nodes) {
            Files.writeString(node.folder.resolve("verdict"), node.hasStopped ? "stops" : node.verdict.join());
            Files.write(node.folder.resolve("kafka.log"), node.log.toByteArray());
        }
        Runtime.getRuntime().halt(0);
    }

    private void start(String[] client) {
        verdict.completeOnTimeout("hangs", HANGS_SECONDS, TimeUnit.SECONDS);
        new Thread(() -> {
            NODE.set(this);
            kafka.Kafka.main(new String[] {folder.resolve("server.properties").toString()});
        }).start();
        new Thread(() -> ask(client[0], client[1])).start();
        verdict.copy().completeOnTimeout("", NEXT_SECONDS, TimeUnit.SECONDS).join();
    }

    private void stop() {
        hasStopped = true;
        verdict.complete("stops");
        while (true) LockSupport.park();
    }

    /** A node has started when it accepts a write, and a broker also has the records of its topic. */
    private void ask(String key, String address) {
        boolean hasTopic = Files.exists(folder.resolve("has-topic"));
        ConfigResource resource = new ConfigResource(hasTopic ? ConfigResource.Type.TOPIC : ConfigResource.Type.BROKER, hasTopic ? "orders" : "");
        AlterConfigOp change = new AlterConfigOp(new ConfigEntry("compression.type", "gzip"), AlterConfigOp.OpType.SET);
        TopicPartition orders = new TopicPartition("orders", 0);
        try (Admin admin = Admin.create(Map.<String, Object>of(key, address, "request.timeout.ms", 5000, "default.api.timeout.ms", 5000, "metadata.recovery.strategy", "none"))) {
            while (!verdict.isDone()) {
                try {
                    admin.incrementalAlterConfigs(Map.of(resource, List.of(change))).all().get();
                    boolean hasLost = hasTopic && key.equals("bootstrap.servers")
                        && admin.listOffsets(Map.of(orders, OffsetSpec.latest())).partitionResult(orders).get().offset() != 3;
                    if (hasTopic && !hasLost) awaitLeaders(admin);
                    verdict.complete(hasLost ? "loses" : "starts");
                } catch (ExecutionException e) {
                    if (e.getCause() instanceof UnknownTopicOrPartitionException) verdict.complete("loses");
                    Thread.sleep(200);
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Asks the leader of each partition of the topics in `has-topic`. */
    private void awaitLeaders(Admin admin) throws ExecutionException, InterruptedException, IOException {
        for (var topic : admin.describeTopics(Files.readAllLines(folder.resolve("has-topic"))).allTopicNames().get().values()) {
            for (var partition : topic.partitions()) {
                admin.listOffsets(Map.of(new TopicPartition(topic.name(), partition.partition()), OffsetSpec.latest())).all().get();
            }
        }
    }
}
