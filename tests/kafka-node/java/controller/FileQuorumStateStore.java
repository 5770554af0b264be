package org.apache.kafka.raft;

import kraftlog.EngineVotes;
import org.apache.kafka.raft.internals.KafkaRaftLog;

import java.io.File;

/** Comes before Kafka's class of this name. The vote goes through the log in the same directory. */
public final class FileQuorumStateStore extends EngineVotes {
    public FileQuorumStateStore(File file) {
        super(KafkaRaftLog.storageOf(file.getParentFile()));
    }
}
