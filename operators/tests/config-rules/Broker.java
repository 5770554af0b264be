import java.io.OutputStream;
import java.io.PrintStream;
import java.lang.reflect.Field;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Properties;
import kafka.network.DataPlaneAcceptor;
import kafka.server.BrokerReconfigurable;
import kafka.server.BrokerServer;
import kafka.server.DynamicBrokerConfig;
import kafka.server.KafkaConfig;
import kafka.server.KafkaRaftServer;
import kafka.tools.StorageTool;
import org.apache.kafka.common.Reconfigurable;
import org.apache.kafka.common.config.ConfigException;
import org.apache.kafka.common.utils.Time;
import org.apache.logging.log4j.Level;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.core.LogEvent;
import org.apache.logging.log4j.core.Logger;
import org.apache.logging.log4j.core.appender.AbstractAppender;
import org.apache.logging.log4j.core.config.Property;

/** A running broker on the loopback address, whose DynamicBrokerConfig gets updates as it would from the metadata log. */
final class Broker {
    static final int ID = 1;
    private static final String LISTENERS = "IN://127.0.0.1:0,OUT://127.0.0.1:0";

    final String logDir;
    private final DynamicBrokerConfig dynamic;
    private String refusal;

    /** It runs until the process ends, because a shutdown can take minutes. */
    Broker(String logDir, Map<String, String> more) throws Exception {
        this.logDir = logDir;
        String controller = "127.0.0.1:" + freePort();
        Properties file = properties(more);
        file.putAll(Map.of(
            "process.roles", "broker,controller", "node.id", String.valueOf(ID), "log.dirs", logDir,
            "controller.quorum.voters", ID + "@" + controller, "controller.listener.names", "CONTROLLER",
            "listeners", LISTENERS + ",CONTROLLER://" + controller, "inter.broker.listener.name", "IN",
            "listener.security.protocol.map", "IN:PLAINTEXT,OUT:PLAINTEXT,CONTROLLER:PLAINTEXT"));
        format(file);

        KafkaRaftServer server = new KafkaRaftServer(KafkaConfig.fromProps(file, false), Time.SYSTEM);
        server.startup();

        Field broker = KafkaRaftServer.class.getDeclaredField("broker");
        broker.setAccessible(true);
        dynamic = ((BrokerServer) ((scala.Option<?>) broker.get(server)).get()).config().dynamicConfig();
        watchLog();
    }

    /** Replaces the configs of this broker, or those of all. Returns why the broker refuses its configs now, or null. */
    String update(boolean isOwn, Map<String, String> configs) {
        refusal = null;
        if (isOwn) {
            dynamic.updateBrokerConfig(ID, properties(configs), false);
        } else {
            dynamic.updateDefaultConfig(properties(configs), false);
        }
        return refusal;
    }

    /** True if the broker leaves this config out of each update. */
    boolean ignores(boolean isOwn, String name, String value) {
        return dynamic.fromPersistentProps(properties(Map.of(name, value)), isOwn).isEmpty();
    }

    /** Gives the broker these configs without the checks of its parts, as a restart does. Returns false if it could not start with them. */
    boolean reset(Map<String, String> ofAll, Map<String, String> own) throws ReflectiveOperationException {
        Field field = DynamicBrokerConfig.class.getDeclaredField("brokerReconfigurables");
        field.setAccessible(true);
        @SuppressWarnings("unchecked")
        List<BrokerReconfigurable> registered = (List<BrokerReconfigurable>) field.get(dynamic);
        List<BrokerReconfigurable> parts = List.copyOf(registered);
        List<Reconfigurable> plugins = List.copyOf(dynamic.reconfigurables());
        KafkaConfig before = dynamic.currentKafkaConfig();

        registered.clear();
        dynamic.reconfigurables().clear();
        update(false, ofAll);
        boolean isAccepted = update(true, own) == null;
        registered.addAll(parts);
        dynamic.reconfigurables().addAll(plugins);

        KafkaConfig after = dynamic.currentKafkaConfig();
        Map<String, ?> oldValues = before.valuesFromThisConfig();
        Map<String, ?> newValues = after.valuesFromThisConfig();
        for (BrokerReconfigurable part : parts) {
            if (part.reconfigurableConfigs().stream().anyMatch(name -> !Objects.equals(oldValues.get(name), newValues.get(name)))) {
                part.reconfigure(before, after);
            }
        }
        for (Reconfigurable plugin : plugins) {
            if (plugin instanceof DataPlaneAcceptor acceptor) {
                try {
                    acceptor.reconfigure(after.valuesWithPrefixOverride(acceptor.listenerName().configPrefix()));
                } catch (ConfigException refused) {
                    isAccepted = false;
                }
            }
        }
        return isAccepted;
    }

    /** Only its log tells that a broker has refused an update. */
    private void watchLog() {
        AbstractAppender appender = new AbstractAppender("refusals", null, null, true, Property.EMPTY_ARRAY) {
            @Override
            public void append(LogEvent event) {
                if (event.getMessage().getFormattedMessage().contains("could not be applied")) {
                    refusal = Dice.reason(event.getThrown());
                }
            }
        };
        appender.start();

        Logger logger = (Logger) LogManager.getLogger(DynamicBrokerConfig.class.getName());
        List.copyOf(logger.getAppenders().values()).forEach(logger::removeAppender);
        logger.addAppender(appender);
        logger.setAdditive(false);
        logger.setLevel(Level.ERROR);
    }

    private static void format(Properties file) throws Exception {
        try (OutputStream out = Files.newOutputStream(Path.of("server.properties"))) {
            file.store(out, null);
        }
        String[] arguments = {"format", "-c", "server.properties", "-t", "Q3Bu0TqZTxKyZfXkL9b2Hg"};
        StorageTool.execute(arguments, new PrintStream(OutputStream.nullOutputStream()));
    }

    private static int freePort() throws Exception {
        try (ServerSocket socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            return socket.getLocalPort();
        }
    }

    private static Properties properties(Map<String, String> configs) {
        Properties properties = new Properties();
        properties.putAll(configs);
        return properties;
    }
}
