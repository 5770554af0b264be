package org.apache.kafka.raft;

import kraftlog.EngineVotes;
import kraftlog.LogOptions;
import kraftlog.TestStorages;
import org.apache.kafka.raft.generated.QuorumStateData;
import org.apache.kafka.server.common.KRaftVersion;
import org.junit.jupiter.api.Assertions;

import java.nio.file.Path;
import java.util.Optional;

/**
 * Comes before Kafka's store in memory. Kafka's tests make the store of a node directly before its log, so it belongs to the next
 * `MockLog`. A store that is used before there is one gets a log of its own.
 */
public final class MockQuorumStateStore implements QuorumStateStore {
    private static MockQuorumStateStore newest;
    private static int keptLeaders;

    private EngineVotes votes;

    public MockQuorumStateStore() {
        newest = this;
    }

    /** How often the engine has kept a leader that Kafka's state did not name. */
    public static int keptLeaders() {
        return keptLeaders;
    }

    static void connectNewest(EngineVotes votes) {
        if (newest != null && newest.votes == null) {
            newest.votes = votes;
        }
    }

    @Override
    public Optional<ElectionState> readElectionState() {
        return votes().readElectionState();
    }

    @Override
    public void writeElectionState(ElectionState state, KRaftVersion version) {
        votes().writeElectionState(state, version);

        QuorumStateData given = state.toQuorumStateData(version.quorumStateVersion());
        ElectionState stored = readElectionState().orElseThrow();
        if (stored.hasLeader() && !state.hasLeader()) {
            given.setLeaderId(stored.leaderId());
            keptLeaders++;
        }
        Assertions.assertEquals(ElectionState.fromQuorumStateData(given), stored, "the engine has stored another vote");
    }

    @Override
    public Path path() {
        return votes().path();
    }

    @Override
    public void clear() {
        votes().clear();
    }

    private EngineVotes votes() {
        if (votes == null) {
            votes = new EngineVotes(TestStorages.openNew(LogOptions.NO_NODE_ID));
        }
        return votes;
    }
}
