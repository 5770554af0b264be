package kraftlog;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import org.apache.kafka.raft.ElectionState;
import org.apache.kafka.raft.QuorumStateStore;
import org.apache.kafka.raft.generated.QuorumStateDataJsonConverter;
import org.apache.kafka.server.common.KRaftVersion;

import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.Optional;

/** Kafka's store for the vote. Kafka's classes make and read the text, and the engine decides whether it may be written. */
public class EngineVotes implements QuorumStateStore {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final String VERSION = "data_version";

    private final Storage storage;
    /** The simulation asks each node after each event. So the engine's answer is kept until a write or a restart. */
    private Optional<ElectionState> lastRead;
    private long lastReadFrom = Bridge.NO_HANDLE;

    public EngineVotes(Storage storage) {
        this.storage = storage;
    }

    @Override
    public Optional<ElectionState> readElectionState() {
        if (lastReadFrom != storage.handle()) {
            lastRead = read(storage);
            lastReadFrom = storage.handle();
        }
        return lastRead;
    }

    @Override
    public void writeElectionState(ElectionState state, KRaftVersion kraftVersion) {
        short version = kraftVersion.quorumStateVersion();
        var json = (ObjectNode) QuorumStateDataJsonConverter.write(state.toQuorumStateData(version), version);

        lastReadFrom = Bridge.NO_HANDLE;
        Bridge.writeVote(storage.handle(), json.put(VERSION, version).toString());
    }

    /** Kafka uses it only in messages. */
    @Override
    public Path path() {
        return Path.of("quorum-state");
    }

    @Override
    public void clear() {
        throw new UnsupportedOperationException("the engine never forgets a vote");
    }

    static Optional<ElectionState> read(Storage storage) {
        return Optional.ofNullable(Bridge.readVote(storage.handle())).map(EngineVotes::parse);
    }

    private static ElectionState parse(String text) {
        try {
            JsonNode json = JSON.readTree(text);
            return ElectionState.fromQuorumStateData(QuorumStateDataJsonConverter.read(json, json.get(VERSION).shortValue()));
        } catch (JsonProcessingException e) {
            throw new UncheckedIOException(e);
        }
    }
}
