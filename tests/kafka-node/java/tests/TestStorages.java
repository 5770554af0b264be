package kraftlog;

import org.apache.kafka.common.utils.Utils;
import org.junit.jupiter.api.Assertions;
import org.junit.jupiter.api.extension.AfterTestExecutionCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.Function;

/** Opens the logs of the running test, and ends them after it. Kafka's tests do not close them. Only for one thread. */
public final class TestStorages implements AfterTestExecutionCallback {
    private static final List<Storage> STORAGES = new ArrayList<>();
    private static final List<Path> TEMPORARY_DIRS = new ArrayList<>();
    private static Function<LogOptions, Storage> opener = options -> new RealDisk(temporaryDir(), false, options);
    private static boolean needsNodeIds;

    /** JUnit calls this before a test removes its directory. */
    @Override
    public void afterTestExecution(ExtensionContext context) {
        STORAGES.forEach(TestStorages::close);
    }

    /** A test that opens many logs removes their directories itself. The close must notice that. */
    private static void close(Storage storage) {
        if (storage instanceof RealDisk disk && disk.isOpen() && Files.notExists(disk.dir())) {
            var error = Assertions.assertThrows(IllegalStateException.class, disk::close);
            Assertions.assertTrue(error.getMessage().startsWith("Fenced"), error::getMessage);
        } else {
            storage.close();
        }
    }

    public static Storage openNew(int nodeId) {
        Assertions.assertFalse(needsNodeIds && nodeId == LogOptions.NO_NODE_ID, "a log without a node id has fewer checks");
        return keep(opener.apply(LogOptions.withoutLimits(nodeId)));
    }

    public static Storage openIn(Path dir, LogOptions options) {
        return keep(new RealDisk(dir, false, options));
    }

    static void requireNodeIds() {
        needsNodeIds = true;
    }

    /** From now on, new logs are on simulated disks. */
    static void simulate(long seed, String neverSynced) {
        var seeds = new Random(seed);
        opener = options -> new SimulatedDisk(seeds.nextLong(), neverSynced, options);
    }

    public static void releaseAll() {
        STORAGES.forEach(Storage::release);
        STORAGES.clear();

        try {
            for (Path dir : TEMPORARY_DIRS) {
                Utils.delete(dir.toFile());
            }
            TEMPORARY_DIRS.clear();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static Storage keep(Storage storage) {
        STORAGES.add(storage);
        return storage;
    }

    private static Path temporaryDir() {
        try {
            Path dir = Files.createTempDirectory("log");
            TEMPORARY_DIRS.add(dir);
            return dir;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
