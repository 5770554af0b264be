import kafka.server.ControllerServer;
import kafka.server.KafkaConfig;
import kafka.server.KafkaRaftServer;
import org.apache.kafka.clients.admin.AlterConfigOp.OpType;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.RequestHeaderData;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.controller.Controller;
import org.apache.kafka.controller.ControllerRequestContext;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.OptionalLong;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;

/**
 * Starts a Kafka controller on each folder of the arguments, one after the other, and writes `verdict` to the folder.
 * It asks the controller directly, because no request to a controller lists the topics. A fatal fault of Kafka ends the process.
 */
public final class Rescued {
    private static final int HANGS_SECONDS = 90;

    public static void main(String[] args) {
        for (String folder : args) {
            try {
                System.err.println("starting " + folder);
                Files.writeString(Path.of(folder, "verdict"), judge(Path.of(folder)));
            } catch (Throwable error) {
                error.printStackTrace();
                Runtime.getRuntime().halt(1);
            }
        }
        Runtime.getRuntime().halt(0);
    }

    private static String judge(Path folder) throws Exception {
        var config = KafkaConfig.fromProps(Utils.loadProps(folder.resolve("server.properties").toString()), false);
        var server = new KafkaRaftServer(config, Time.SYSTEM);
        server.startup();
        var field = KafkaRaftServer.class.getDeclaredField("controller");
        field.setAccessible(true);
        Controller controller = ((ControllerServer) ((scala.Option<?>) field.get(server)).get()).controller();
        for (int waited = 0; !controller.isActive() && waited < 20 * HANGS_SECONDS; waited++) Thread.sleep(50);

        var context = new ControllerRequestContext(new RequestHeaderData(), KafkaPrincipal.ANONYMOUS, OptionalLong.empty());
        var brokers = new ConfigResource(ConfigResource.Type.BROKER, "");
        var change = Map.of(brokers, Map.of("compression.type", Map.entry(OpType.SET, "gzip")));
        var answer = controller.incrementalAlterConfigs(context, change, false, false).get(HANGS_SECONDS, TimeUnit.SECONDS).get(brokers);
        if (answer.isFailure()) throw answer.exception();
        var found = new TreeSet<>(controller.findAllTopicIds(context).get(HANGS_SECONDS, TimeUnit.SECONDS).keySet());
        server.shutdown();
        var expected = new TreeSet<>(Files.readAllLines(folder.resolve("topics")));
        return found.equals(expected) ? "starts with " + found.size() + " topics" : "has the topics " + found + ", not " + expected;
    }
}
