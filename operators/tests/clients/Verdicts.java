import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.Scanner;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import javax.security.auth.login.Configuration;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.security.authenticator.LoginManager;
import org.apache.kafka.common.utils.Utils;

/**
 * Gives client files to Kafka's admin client, which describes the quorum. Each line of the input has a name, a file, an address, and
 * the value of KAFKA_OPTS, with tabs between them. Prints the lines of verdicts.tsv.
 */
public final class Verdicts {
    private static final int CLIENTS_AT_ONCE = 3;
    private static final String TIMEOUT_MS = "10000";

    private record Row(String name, String file, String address, String options) {}

    public static void main(String[] args) throws Exception {
        List<Row> rows = new ArrayList<>();
        for (Scanner lines = new Scanner(System.in, "UTF-8"); lines.hasNextLine(); ) {
            String[] fields = lines.nextLine().split("\t", -1);
            rows.add(new Row(fields[0], fields[1], fields[2], fields[3]));
        }
        ExecutorService threads = Executors.newFixedThreadPool(CLIENTS_AT_ONCE);
        List<Future<String>> verdicts = new ArrayList<>();
        for (Row row : rows) if (row.options.isEmpty()) verdicts.add(threads.submit(() -> verdict(row)));
        try {
            for (Future<String> verdict : verdicts) System.out.println(verdict.get());
        } finally {
            threads.shutdownNow();
        }
        for (Row row : rows) if (!row.options.isEmpty()) System.out.println(verdictWithOptions(row));
    }

    /** System properties, the JAAS file, and logins belong to the whole JVM, so only one such client can run at a time. */
    private static String verdictWithOptions(Row row) throws Exception {
        Properties before = (Properties) System.getProperties().clone();
        for (String option : row.options.split(" +")) {
            if (!option.startsWith("-D")) continue;
            String[] pair = option.substring(2).split("=", 2);
            System.setProperty(pair[0], pair[1]);
        }
        LoginManager.closeAll();
        Configuration.setConfiguration(null);
        try {
            return verdict(row);
        } finally {
            System.setProperties(before);
        }
    }

    private static String verdict(Row row) throws Exception {
        Properties settings = Utils.loadProps(row.file);
        settings.put("bootstrap.controllers", row.address);
        settings.put("request.timeout.ms", TIMEOUT_MS);
        settings.put("default.api.timeout.ms", TIMEOUT_MS);
        Node controller;
        try (Admin admin = Admin.create(settings)) {
            admin.describeMetadataQuorum().quorumInfo().get();
            controller = admin.describeCluster().controller().get();
        } catch (ExecutionException | RuntimeException failure) {
            return row.name + "\tfails\t" + rootCause(failure);
        }
        String used = controller.host() + ":" + controller.port();
        if (!used.equals(row.address)) throw new IllegalStateException(row.name + " has used " + used + " and not " + row.address);
        return row.name + "\tconnects";
    }

    /** Leaves out what changes between runs. */
    private static String rootCause(Throwable failure) {
        while (failure.getCause() != null) failure = failure.getCause();
        if (failure instanceof TimeoutException) return "TimeoutException";
        String text = (failure.getClass().getSimpleName() + (failure.getMessage() == null ? "" : ": " + failure.getMessage()))
            .replace(System.getProperty("user.dir"), "@DIR@").replaceAll("\\s+", " ")
            .replaceAll("The class \\S+ defined in the (\\S+) configuration", "$1");
        return text.substring(0, Math.min(text.length(), 160)).strip();
    }
}
