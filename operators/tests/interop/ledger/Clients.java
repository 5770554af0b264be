import org.apache.kafka.common.TopicPartition;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.LocalTime;
import java.util.List;

/**
 * All clients of one drill, and their ledger, in one process.
 *
 * Each line of standard input is a request, with tabs between its words. The answer is one line: `ok RESULT` or `failed REASON`.
 * Standard error has the requests and the errors in full.
 */
public final class Clients {
    private final Cluster cluster = new Cluster();
    private final Ledger ledger = new Ledger();
    private final Topics topics = new Topics(cluster, ledger);
    private final Producers producers = new Producers(cluster, ledger);
    private final Consumers consumers = new Consumers(cluster, ledger);
    private final Access access = new Access(cluster, ledger);
    private final Mistakes mistakes = new Mistakes(cluster);
    private final Description description = new Description(cluster, mistakes);
    private final Twins twins = new Twins(cluster, topics, producers);
    private final TwinJudge judge = new TwinJudge(cluster, twins);
    private final Tools tools = new Tools();
    private final LedgerFile ledgerFile = new LedgerFile(cluster, ledger, producers, consumers);
    private Stream stream;
    private Churn churn;

    private Clients() {}

    public static void main(String[] args) throws Exception {
        PrintStream answers = System.out;
        Clients clients = new Clients();
        BufferedReader requests = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = requests.readLine(); line != null; line = requests.readLine()) {
            System.err.println("[" + LocalTime.now() + "] " + line.replace('\t', ' '));
            List<String> words = List.of(line.split("\t"));
            try {
                answers.println("ok " + clients.answer(words.get(0), words.subList(1, words.size())));
            } catch (Exception e) {
                e.printStackTrace();
                answers.println("failed " + (e instanceof IllegalStateException ? e.getMessage() : e.toString()).replace('\n', ' '));
            }
        }
        Runtime.getRuntime().halt(0);
    }

    private Object answer(String request, List<String> words) throws Exception {
        switch (request) {
            case "topic-id": return ledger.topic(words.get(0)).id;
            case "metadata-offset": return cluster.metadataOffset();
            case "check-records": return consumers.checkRecords(words.isEmpty() ? ledger.names() : words);
            case "check-access": return access.check(words.get(0), from(1, words));
            case "producer-id": return producers.producerId(words.get(0));
            case "await-setting-of-all": return topics.awaitSettingOfAll(words.get(0), words.get(1));
            case "same-as": return description.awaitSame(words.get(0), words.size() > 1);
            case "stop-stream": return stream.stop();
            case "stop-churn": return churn.stop();
            case "count-kept": return ledgerFile.countKept(Path.of(words.get(0)));
            case "append-bad-record": return BadRecord.append(Path.of(words.get(0)));
            case "twin-outcome": return twins.outcome(words.get(0), Long.parseLong(words.get(1)), words.size() > 2 ? words.get(2) : null);
            case "twin-compare": return judge.compare(Path.of(words.get(0)), Long.parseLong(words.get(1)), Long.parseLong(words.get(2)));
            default:
                perform(request, words);
                return "";
        }
    }

    private void perform(String request, List<String> words) throws Exception {
        String first = words.isEmpty() ? null : words.get(0);
        switch (request) {
            case "connect" -> cluster.connect(first, Topics.brokers(words.get(1)));
            case "tool" -> tools.run(Path.of(first), words.get(1), from(2, words));

            case "create" -> topics.create(first, words.get(1), from(2, words));
            case "grow" -> topics.grow(first, words.get(1));
            case "delete" -> topics.delete(first);
            case "configure" -> topics.configure(first, words.get(1), words.get(2));
            case "move" -> topics.move(first, words.get(1));
            case "move-directory" -> topics.moveDirectory(first, number(1, words), true);
            case "begin-move-directory" -> topics.moveDirectory(first, number(1, words), false);
            case "delete-records" -> topics.deleteRecords(first);

            case "mistakes" -> mistakes.make(number(0, words), number(1, words), Path.of(words.get(2)));
            case "allow-hostile-user" -> mistakes.allowHostileUser();
            case "create-many" -> mistakes.createMany(number(0, words), words.size() > 1 ? words.get(1) : "-1");
            case "delete-many" -> mistakes.deleteMany(number(0, words));
            case "remember" -> description.remember(first);

            case "allow" -> access.allow(first, words.get(1), from(2, words));
            case "revoke" -> access.revoke(first);
            case "remember-access" -> access.remember(first, from(1, words));

            case "age" -> ledger.topic(first).ageDays = number(1, words);
            case "expect-undeleted" -> ledger.undelete(first);
            case "expect-rewound" -> consumers.expectRewound(first);
            case "expect-lost" -> ledger.lose(new TopicPartition(first, number(1, words)));

            case "produce" -> producers.produce(words);
            case "find-leaders" -> producers.findLeaders(words);
            case "produce-to-leader" -> producers.produceToLeader(number(0, words), from(1, words));
            case "begin" -> producers.begin(first, from(1, words));
            case "commit" -> producers.end(first, true);
            case "abort" -> producers.end(first, false);
            case "abandon" -> producers.abandon(first);
            case "commit-offsets" -> consumers.commit(first, words.get(1));
            case "start-stream" -> stream = new Stream(ledger, first, producers, consumers);
            case "start-churn" -> churn = new Churn(topics, producers, ledgerFile, Long.parseLong(first), Path.of(words.get(1)));
            case "await-churn" -> churn.awaitChanges(number(0, words));

            case "twin-create" -> twins.create(first, words.get(1), from(2, words));
            case "twin-write" -> twins.write(first, words.get(1), number(2, words), number(3, words), number(4, words));
            case "twin-write-lost" -> twins.writeLost(first, words.get(1), number(2, words));
            case "twin-commit" -> twins.end(first, true);
            case "twin-abort" -> twins.end(first, false);
            case "twin-restart" -> twins.restart(first);
            case "twin-await-markers" -> twins.awaitMarkers();
            case "twin-await-compaction" -> judge.awaitCompaction();

            case "await-full-isrs" -> cluster.awaitFullIsrs();
            case "await-isr-size" -> cluster.awaitIsrSize(first, number(1, words));
            case "await-voters" -> cluster.awaitVoters(Topics.brokers(first));
            case "await-user" -> cluster.awaitUser(first);
            case "await-setting" -> topics.awaitSetting(first, words.get(1));
            case "await-empty" -> topics.awaitEmpty(first);
            case "await-compaction" -> consumers.awaitCompaction(first);
            case "await-stream" -> stream.awaitMore(number(0, words));
            case "check-topics" -> topics.check();
            case "check-groups" -> consumers.checkGroups();
            default -> throw new IllegalArgumentException("unknown request " + request);
        }
    }

    private static int number(int index, List<String> words) { return Integer.parseInt(words.get(index)); }

    private static List<String> from(int index, List<String> words) { return words.subList(index, words.size()); }
}
