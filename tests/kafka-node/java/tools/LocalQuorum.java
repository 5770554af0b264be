package kraftlog;

import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.config.AbstractConfig;
import org.apache.kafka.common.message.FetchResponseData;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.record.internal.FileRecords;
import org.apache.kafka.common.record.internal.MemoryRecords;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.internals.LogContext;
import org.apache.kafka.metadata.MetadataRecordSerde;
import org.apache.kafka.raft.BatchReader;
import org.apache.kafka.raft.Endpoints;
import org.apache.kafka.raft.FileQuorumStateStore;
import org.apache.kafka.raft.KafkaRaftClient;
import org.apache.kafka.raft.KafkaRaftClientDriver;
import org.apache.kafka.raft.LeaderAndEpoch;
import org.apache.kafka.raft.MetadataLogConfig;
import org.apache.kafka.raft.NetworkChannel;
import org.apache.kafka.raft.QuorumConfig;
import org.apache.kafka.raft.QuorumStateStore;
import org.apache.kafka.raft.RaftClient;
import org.apache.kafka.raft.RaftLog;
import org.apache.kafka.raft.RaftRequest;
import org.apache.kafka.raft.RaftResponse;
import org.apache.kafka.raft.TimingWheelExpirationService;
import org.apache.kafka.raft.internals.KafkaRaftLog;
import org.apache.kafka.server.common.ApiMessageAndVersion;
import org.apache.kafka.server.common.Feature;
import org.apache.kafka.server.fault.ProcessTerminatingFaultHandler;
import org.apache.kafka.server.util.KafkaScheduler;
import org.apache.kafka.server.util.timer.SystemTimer;
import org.apache.kafka.snapshot.SnapshotReader;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/** Three of Kafka's Raft clients in this JVM, each with its own thread and log. Requests are method calls. The linger is 0. */
final class LocalQuorum {
    private static final int VOTERS = 3;
    private static final ListenerName LISTENER = new ListenerName("CONTROLLER");
    private static final TopicPartition PARTITION = new TopicPartition("__cluster_metadata", 0);

    private final List<KafkaRaftClient<ApiMessageAndVersion>> clients = new ArrayList<>();
    private final CompletableFuture<LeaderAndEpoch> elected = new CompletableFuture<>();
    /** The last offsets of the batches that the leader's listener has got. */
    private final BlockingQueue<Long> committed = new LinkedBlockingQueue<>();

    LocalQuorum(boolean isOnEngine) throws IOException {
        Map<Integer, InetSocketAddress> voters = new HashMap<>();
        for (int id = 0; id < VOTERS; id++) {
            // Kafka needs addresses, but nothing connects to them.
            voters.put(id, InetSocketAddress.createUnresolved("127.0.0.1", id + 1));
        }

        for (int id = 0; id < VOTERS; id++) {
            clients.add(newClient(id, voters, isOnEngine));
        }
        for (var client : clients) {
            new KafkaRaftClientDriver<>(client, "raft", new ProcessTerminatingFaultHandler.Builder().build(), new LogContext()).start();
        }
    }

    /** Returns when the leader has told its listener that the record is committed. */
    void commit(ApiMessageAndVersion record) throws InterruptedException {
        LeaderAndEpoch leader = elected.join();
        var client = clients.get(leader.leaderId().orElseThrow());

        long offset = client.prepareAppend(leader.epoch(), List.of(record));
        client.schedulePreparedAppend();

        long last = -1;
        while (last < offset) {
            last = Objects.requireNonNull(committed.poll(1, TimeUnit.MINUTES), "no commit in a minute");
        }
    }

    private KafkaRaftClient<ApiMessageAndVersion> newClient(int id, Map<Integer, InetSocketAddress> voters, boolean isOnEngine)
        throws IOException {
        Path dir = Files.createTempDirectory("node");
        var logConfig = new MetadataLogConfig(new AbstractConfig(MetadataLogConfig.CONFIG_DEF, Map.of()));

        RaftLog log;
        QuorumStateStore votes;
        if (isOnEngine) {
            var storage = new RealDisk(dir, false, LogOptions.of(id, true, logConfig));
            log = new EngineLog(storage, PARTITION, Uuid.METADATA_TOPIC_ID);
            votes = new EngineVotes(storage);
        } else {
            File partitionDir = Files.createDirectory(dir.resolve(PARTITION.toString())).toFile();
            var scheduler = new KafkaScheduler(1);
            scheduler.startup();
            log = KafkaRaftLog.createLog(PARTITION, Uuid.METADATA_TOPIC_ID, partitionDir, Time.SYSTEM, scheduler, logConfig, id);
            votes = new FileQuorumStateStore(new File(partitionDir, "quorum-state"));
        }

        var config = new QuorumConfig(new AbstractConfig(QuorumConfig.CONFIG_DEF, Map.of(QuorumConfig.QUORUM_LINGER_MS_CONFIG, 0)));
        var client = new KafkaRaftClient<>(OptionalInt.of(id), Uuid.randomUuid(), MetadataRecordSerde.INSTANCE, new Channel(), log,
            Time.SYSTEM, new TimingWheelExpirationService(new SystemTimer("expiration")), new LogContext(), true, "cluster", List.of(),
            Endpoints.fromInetSocketAddresses(Map.of(LISTENER, voters.get(id))), Feature.KRAFT_VERSION.supportedVersionRange(), config);

        client.register(new Listener(id));
        client.initialize(voters, votes, new Metrics(), ignored -> { });
        return client;
    }

    /** A connection would copy the records, also if Kafka's log has answered with a part of a file. */
    private static ApiMessage asReceived(ApiMessage answer) {
        if (answer instanceof FetchResponseData fetch) {
            var partition = fetch.responses().get(0).partitions().get(0);
            var bytes = ByteBuffer.allocate(partition.records().sizeInBytes());

            if (partition.records() instanceof FileRecords file) {
                try {
                    file.readInto(bytes, 0);
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            } else {
                bytes.put(((MemoryRecords) partition.records()).buffer()).flip();
            }
            partition.setRecords(MemoryRecords.readableRecords(bytes));
        }
        return answer;
    }

    private final class Channel implements NetworkChannel {
        private final AtomicInteger correlationIds = new AtomicInteger();

        @Override
        public int newCorrelationId() {
            return correlationIds.incrementAndGet();
        }

        @Override
        public CompletionStage<RaftResponse.Inbound> send(RaftRequest.Outbound request) {
            short version = ApiKeys.forId(request.data().apiKey()).latestVersion();
            var inbound = new RaftRequest.Inbound(LISTENER, request.correlationId(), version, request.data(), request.createdTimeMs());

            return clients.get(request.destination().id()).handle(inbound)
                .thenApply(answer -> new RaftResponse.Inbound(answer.correlationId(), asReceived(answer.data()), request.destination()));
        }

        @Override
        public ListenerName listenerName() {
            return LISTENER;
        }

        @Override
        public void close() { }
    }

    private final class Listener implements RaftClient.Listener<ApiMessageAndVersion> {
        private final int id;
        private boolean isLeader;

        Listener(int id) {
            this.id = id;
        }

        @Override
        public void handleCommit(BatchReader<ApiMessageAndVersion> reader) {
            try (reader) {
                while (reader.hasNext()) {
                    long last = reader.next().lastOffset();
                    if (isLeader) {
                        committed.add(last);
                    }
                }
            }
        }

        @Override
        public void handleLeaderChange(LeaderAndEpoch leader) {
            isLeader = leader.isLeader(id);
            if (isLeader) {
                elected.complete(leader);
            }
        }

        @Override
        public void handleLoadSnapshot(SnapshotReader<ApiMessageAndVersion> reader) {
            throw new IllegalStateException("these logs have no snapshot");
        }

        @Override
        public void handleLoadBootstrap(SnapshotReader<ApiMessageAndVersion> reader) {
            handleLoadSnapshot(reader);
        }
    }
}
