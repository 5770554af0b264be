import kafka.server.KafkaConfig;
import kafka.tools.TestRaftServer;

import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.raft.BatchReader;
import org.apache.kafka.raft.LeaderAndEpoch;
import org.apache.kafka.raft.RaftClient;
import org.apache.kafka.server.util.ShutdownableThread;
import org.apache.kafka.snapshot.SnapshotReader;

import java.util.List;

/**
 * `RaftLoad PROPERTIES CLIENTS` is Kafka's TestRaftServer with another load: the leader keeps this many appends outstanding, and prints
 * its commits each second. As in our voter, the thread that learns of a commit makes the next append.
 */
public final class RaftLoad implements RaftClient.Listener<byte[]> {
    private static final byte[] RECORD = new byte[256];

    private final RaftClient<byte[]> raft;
    private final int clients;
    private int ledEpoch = -1;
    private long commits;
    private long countedSinceNs;

    private RaftLoad(RaftClient<byte[]> raft, int clients) {
        this.raft = raft;
        this.clients = clients;
    }

    @SuppressWarnings("unchecked")
    public static void main(String[] args) throws Exception {
        var server = new TestRaftServer(KafkaConfig.fromProps(Utils.loadProps(args[0]), false), Uuid.randomUuid(), 1, RECORD.length);
        server.startup();
        RaftClient<byte[]> raft = server.raftManager().client();

        // Its own load appends at a fixed rate, and does not wait for commits.
        var ownLoad = TestRaftServer.class.getDeclaredField("workloadGenerator");
        ownLoad.setAccessible(true);
        raft.unregister((RaftClient.Listener<byte[]>) ownLoad.get(server));
        ((ShutdownableThread) ownLoad.get(server)).shutdown();

        raft.register(new RaftLoad(raft, Integer.parseInt(args[1])));
        server.awaitShutdown();
    }

    @Override
    public void handleLeaderChange(LeaderAndEpoch leader) {
        ledEpoch = leader.isLeader(raft.nodeId().getAsInt()) ? leader.epoch() : -1;
        countedSinceNs = System.nanoTime();
        if (ledEpoch >= 0) append(clients);
    }

    @Override
    public void handleCommit(BatchReader<byte[]> reader) {
        int count = 0;
        try (reader) {
            while (reader.hasNext()) count += reader.next().records().size();
        }
        if (ledEpoch < 0) return;

        append(count);
        commits += count;

        long elapsedNs = System.nanoTime() - countedSinceNs;
        if (elapsedNs >= 1_000_000_000L) {
            System.out.println(commits * 1_000_000_000L / elapsedNs + " commits a second");
            countedSinceNs += elapsedNs;
            commits = 0;
        }
    }

    @Override
    public void handleLoadSnapshot(SnapshotReader<byte[]> reader) { reader.close(); }

    @Override
    public void handleLoadBootstrap(SnapshotReader<byte[]> reader) { reader.close(); }

    private void append(int count) {
        for (int i = 0; i < count; i++) raft.prepareAppend(ledEpoch, List.of(RECORD));
        raft.schedulePreparedAppend();
    }
}
