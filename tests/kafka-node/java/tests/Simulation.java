package kraftlog;

import org.apache.kafka.raft.MockQuorumStateStore;
import org.apache.kafka.raft.RaftEventSimulationTest;
import org.junit.jupiter.api.Assertions;
import org.mockito.Mockito;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;

/**
 * Runs the scenarios of Kafka's `RaftEventSimulationTest` with given seeds; the test itself takes them from the clock.
 * Prints each failed run, and then one line with the counts.
 *
 * <pre>
 * Simulation real FIRST LAST                  on the disk of this machine
 * Simulation power-cuts FIRST LAST [ENDING]   on simulated disks, which ignore the syncs of files with that ending
 * Simulation lost-election                    two runs in which the loser of an election restarts in the same epoch
 * </pre>
 */
public final class Simulation {
    /** With the sizes of clusters that Kafka's test allows for it. */
    private record Scenario(String name, int votersMin, int observersMax) { }

    private record Run(Scenario scenario, long seed, int voters, int observers, boolean isGraceful) { }

    private static final int VOTERS_MAX = 5;
    private static final Scenario ALL_KILLED = new Scenario("canRecoverAfterAllNodesKilled", 1, 5);
    private static final List<Scenario> SCENARIOS = List.of(
        new Scenario("canElectInitialLeader", 1, 5),
        new Scenario("canElectNewLeaderAfterOldLeaderFailure", 3, 5),
        ALL_KILLED,
        new Scenario("canElectNewLeaderAfterOldLeaderPartitionedAway", 3, 5),
        new Scenario("canMakeProgressIfMajorityIsReachable", 5, 3),
        new Scenario("leadershipAssignedOnlyOnceWithNetworkPartitionIfThereExistsMajority", 5, 3),
        new Scenario("leadershipWillNotChangeDuringNetworkPartitionIfMajorityStillReachable", 5, 3),
        new Scenario("canMakeProgressAfterBackToBackLeaderFailures", 3, 5),
        new Scenario("canRecoverFromSingleNodeCommittedDataLoss", 3, 2));

    private Simulation() { }

    public static void main(String[] args) throws ReflectiveOperationException {
        List<Run> runs = switch (args[0]) {
            case "real", "power-cuts" -> runsOf(Long.parseLong(args[1]), Long.parseLong(args[2]));
            case "lost-election" -> List.of(new Run(ALL_KILLED, 452, 5, 0, false), new Run(ALL_KILLED, 528, 3, 0, false));
            default -> throw new IllegalArgumentException("unknown mode " + args[0]);
        };

        TestStorages.requireNodeIds();
        int passed = 0;
        for (Run run : runs) {
            if (args[0].equals("power-cuts")) {
                TestStorages.simulate(run.seed, args.length > 3 ? args[3] : "");
            }
            passed += passes(run) ? 1 : 0;
        }

        if (args[0].equals("lost-election") && passed == runs.size()) {
            Assertions.assertTrue(MockQuorumStateStore.keptLeaders() >= passed, "no loser restarts with these seeds; find new ones");
        }

        System.out.printf("%d of %d runs pass%n", passed, runs.size());
        System.exit(passed > 0 && passed == runs.size() ? 0 : 1);
    }

    private static List<Run> runsOf(long firstSeed, long lastSeed) {
        List<Run> runs = new ArrayList<>();
        for (long seed = firstSeed; seed <= lastSeed; seed++) {
            var random = new Random(seed);
            for (Scenario scenario : SCENARIOS) {
                int voters = random.nextInt(scenario.votersMin, VOTERS_MAX + 1);
                runs.add(new Run(scenario, seed, voters, random.nextInt(scenario.observersMax + 1), random.nextBoolean()));
            }
        }
        return runs;
    }

    private static boolean passes(Run run) throws ReflectiveOperationException {
        Method body = bodyOf(run.scenario);
        Object[] arguments = switch (body.getParameterCount()) {
            case 2 -> new Object[] {run.seed, run.observers};
            case 3 -> new Object[] {run.seed, run.voters, run.observers};
            default -> new Object[] {run.seed, run.voters, run.observers, run.isGraceful};
        };

        try {
            body.invoke(new RaftEventSimulationTest(), arguments);
            return true;
        } catch (InvocationTargetException e) {
            System.out.printf("%s fails with seed %d: %s%n", run.scenario.name, run.seed, e.getCause());
            e.getCause().printStackTrace();
            return false;
        } finally {
            TestStorages.releaseAll();
            Mockito.framework().clearInlineMocks();
        }
    }

    /** Each test method has its scenario in its first lambda, which takes the seed and the size of the cluster. */
    private static Method bodyOf(Scenario scenario) throws NoSuchMethodException {
        for (Method method : RaftEventSimulationTest.class.getDeclaredMethods()) {
            if (method.getName().equals("lambda$" + scenario.name + "$0")) {
                method.setAccessible(true);
                return method;
            }
        }
        throw new NoSuchMethodException(scenario.name);
    }
}
