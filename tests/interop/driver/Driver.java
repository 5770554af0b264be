import java.util.Arrays;

/**
 * Runs Apache Kafka's own classes for the interop tests: they read what we wrote, format directories, and send requests to a running node.
 * Prints JSON lines, or the result of a comparison.
 */
public final class Driver {
    public static void main(String[] args) throws Exception {
        if (args.length == 0) usage();
        String[] rest = Arrays.copyOfRange(args, 1, args.length);
        int rc = 2;
        switch (args[0]) {
            case "dump": rc = Dump.main(rest); break;
            case "load": rc = Load.main(rest); break;
            case "image": rc = Load.image(rest); break;
            case "images": rc = Images.main(rest); break;
            case "fits": rc = Fits.main(rest); break;
            case "log": rc = KafkaLog.main(); break;
            case "client": rc = Client.main(rest); break;
            case "nodes": rc = Nodes.main(rest); break;
            case "storage": rc = Storage.main(rest); break;
            case "same-lines": rc = Same.lines(rest); break;
            case "same-log": rc = Same.log(rest); break;
            case "same-format": rc = SameFormat.main(rest); break;
            case "proxy": rc = Proxy.main(rest); break;
            case "same-as-sent": rc = Sent.main(rest); break;
            default: usage();
        }
        System.out.flush();
        System.exit(rc);
    }

    private static void usage() {
        System.err.println("usage: Driver dump FILE...                  batches and records as JSON lines");
        System.err.println("       Driver load DIR                      what Kafka's log class finds in a copy of DIR, one JSON object");
        System.err.println("       Driver image DIR|CHECKPOINT          the replayed metadata image as sorted JSON lines");
        System.err.println("       Driver images DIR                    digests of the images of random histories");
        System.err.println("       Driver fits DIR                      replays the records of fits, and compares the images with ours");
        System.err.println("       Driver log                           Kafka's log class, driven by JSON lines on standard input");
        System.err.println("       Driver client BOOTSTRAP|controller:BOOTSTRAP OP...");
        System.err.println("       Driver nodes PROPERTIES...           several Kafka nodes in one process");
        System.err.println("       Driver storage SCRIPT                kafka-storage once for each line OUT<tab>ARG<tab>ARG...");
        System.err.println("       Driver same-lines KAFKA OURS         two files of dump lines");
        System.err.println("       Driver same-log LOAD OURS            what `load` and what interop-node say of one directory");
        System.err.println("       Driver same-format SCRIPT            formatted directories, pair by pair: NAME<tab>KAFKA<tab>OURS<tab>NODE|-");
        System.err.println("       Driver proxy types|tags SENT UPGRADE PORT:CONTROLLER_PORT...   adds unknown records once the file UPGRADE exists");
        System.err.println("       Driver same-as-sent SENT UPGRADE_OFFSET END_OFFSET DIR...      log directories, and what that proxy has sent");
        System.exit(2);
    }
}
