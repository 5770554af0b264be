package org.apache.kafka.raft;

import kraftlog.EngineVotes;
import kraftlog.LogOptions;
import kraftlog.TestStorages;
import org.apache.kafka.server.common.KRaftVersion;

import java.nio.file.Path;
import java.util.Optional;

/**
 * Comes before Kafka's store in memory. Kafka's tests make the store of a node directly before its log, so it belongs to the next
 * `MockLog`. A store that is used before there is one gets a log of its own.
 */
public final class MockQuorumStateStore implements QuorumStateStore {
    private static MockQuorumStateStore newest;

    private EngineVotes votes;

    public MockQuorumStateStore() {
        newest = this;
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
