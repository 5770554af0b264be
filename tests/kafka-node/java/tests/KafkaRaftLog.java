package org.apache.kafka.raft.internals;

import kraftlog.LogOptions;
import kraftlog.Storage;
import kraftlog.TestLog;
import kraftlog.TestStorages;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.raft.MetadataLogConfig;
import org.apache.kafka.server.util.Scheduler;

import java.io.File;

/** Comes before Kafka's class of this name on the class path of `KafkaRaftLogTest`. */
public final class KafkaRaftLog extends TestLog {
    private KafkaRaftLog(Storage storage, TopicPartition partition, Uuid topicId) {
        super(storage, partition, topicId, true);
    }

    public static KafkaRaftLog createLog(
        TopicPartition partition, Uuid topicId, File partitionDir, Time time, Scheduler scheduler, MetadataLogConfig config, int nodeId
    ) {
        var options = LogOptions.of(LogOptions.NO_NODE_ID, false, config);
        return new KafkaRaftLog(TestStorages.openIn(partitionDir.toPath().getParent(), options), partition, topicId);
    }
}
