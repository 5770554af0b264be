package kraftlog;

import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

import java.io.IOException;
import java.lang.reflect.Field;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ThreadLocalRandom;

/**
 * `Suite LIST` runs Kafka's unit tests, and compares their failures with the list of expected ones. Prints each surprise, and then
 * one line with the counts.
 */
public final class Suite implements TestExecutionListener {
    private static final List<String> CLASSES = List.of(
        "raft.internals.KafkaRaftLogTest", "raft.internals.KRaftControlRecordStateMachineTest", "raft.MockLogTest",
        "raft.QuorumStateTest", "snapshot.SnapshotWriterReaderTest", "raft.KafkaRaftClientTest", "raft.KafkaRaftClientSnapshotTest",
        "raft.KafkaRaftClientFetchTest", "raft.KafkaRaftClientPreVoteTest", "raft.KafkaRaftClientReconfigTest",
        "raft.KafkaRaftClientAutoJoinTest", "raft.KafkaRaftClientClusterAuthTest");
    /** A test that JUnit does not find would not fail. */
    private static final int TEST_COUNT = 832;

    /** For the name of a test, a part of the text with which it fails. */
    private final Map<String, String> expected = new TreeMap<>();
    private final Set<String> seen = new HashSet<>();
    private final Field randomSeed;
    private int passed;
    private int finished;
    private int surprises;

    private Suite(Path list) throws IOException, NoSuchFieldException {
        randomSeed = Thread.class.getDeclaredField("threadLocalRandomSeed");
        randomSeed.setAccessible(true);

        for (String line : Files.readAllLines(list)) {
            if (!line.isBlank() && !line.startsWith("#")) {
                String[] nameAndText = line.split(" +", 2);
                expected.put(nameAndText[0], nameAndText[1]);
            }
        }
    }

    public static void main(String[] args) throws IOException, NoSuchFieldException {
        var request = LauncherDiscoveryRequestBuilder.request()
            .configurationParameter("junit.jupiter.extensions.autodetection.enabled", "true")
            .selectors(CLASSES.stream().map(name -> DiscoverySelectors.selectClass("org.apache.kafka." + name)).toList());

        var suite = new Suite(Path.of(args[0]));
        LauncherFactory.create().execute(request.build(), suite);
        System.exit(suite.report() ? 0 : 1);
    }

    /**
     * Some of Kafka's tests draw two node ids, and fail if these happen to be equal. So each test gets the same numbers in each run.
     * A test runs on the thread of this listener. ThreadLocalRandom has no public way to set its seed.
     */
    @Override
    public void executionStarted(TestIdentifier test) {
        ThreadLocalRandom.current();
        try {
            randomSeed.setLong(Thread.currentThread(), test.getUniqueId().hashCode());
        } catch (IllegalAccessException error) {
            surprise("cannot set the seed of " + nameOf(test) + ": " + error);
        }
    }

    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        String name = nameOf(test);
        Optional<Throwable> failure = result.getThrowable();

        if (failure.isPresent() && !isExpected(name, failure.get())) {
            surprise(name + " fails: " + failure.get());
            failure.get().printStackTrace();
        }
        if (!test.isTest()) {
            return;
        }
        if (failure.isEmpty() && expected.containsKey(name)) {
            surprise(name + " passes; remove it from the list");
        }

        // JUnit ignores an exception of a listener. Then this test is not counted, and so the run fails.
        TestStorages.releaseAll();
        seen.add(name);
        finished++;
        passed += failure.isEmpty() ? 1 : 0;
    }

    private boolean isExpected(String name, Throwable failure) {
        return expected.containsKey(name) && failure.toString().contains(expected.get(name));
    }

    private boolean report() {
        for (String name : expected.keySet()) {
            if (!seen.contains(name)) {
                surprise(name + " is in the list, but did not run");
            }
        }
        if (finished != TEST_COUNT) {
            surprise(finished + " tests ran, not " + TEST_COUNT);
        }

        System.out.printf("%d of %d tests pass; %d results differ from the list%n", passed, finished, surprises);
        return surprises == 0;
    }

    private void surprise(String text) {
        surprises++;
        System.out.println(text.replace('\n', ' '));
    }

    private static String nameOf(TestIdentifier test) {
        if (test.getSource().orElse(null) instanceof MethodSource method) {
            return method.getJavaClass().getSimpleName() + "." + method.getMethodName();
        }
        return test.getDisplayName();
    }
}
