package org.apache.kafka.raft.internals;

import kraftlog.EngineLog;
import kraftlog.LogOptions;
import kraftlog.RealDisk;
import kraftlog.Storage;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.raft.MetadataLogConfig;
import org.apache.kafka.server.util.Scheduler;

import java.io.File;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;

/** Comes before Kafka's class of this name on the class path of a controller. All checks of the engine are on. */
public final class KafkaRaftLog extends EngineLog {
    private static final Map<File, Storage> BY_DIRECTORY = new ConcurrentHashMap<>();

    private KafkaRaftLog(Storage storage, TopicPartition partition, Uuid topicId) {
        super(storage, partition, topicId);
    }

    /** A controller has locked the directory before this call. A broker would lock it later, and so cannot use this class. */
    public static KafkaRaftLog createLog(
        TopicPartition partition, Uuid topicId, File partitionDir, Time time, Scheduler scheduler, MetadataLogConfig config, int nodeId
    ) {
        var storage = new RealDisk(partitionDir.toPath().getParent(), true, LogOptions.of(nodeId, true, config));

        BY_DIRECTORY.put(partitionDir, storage);
        return new KafkaRaftLog(storage, partition, topicId);
    }

    public static Storage storageOf(File partitionDir) {
        return Objects.requireNonNull(BY_DIRECTORY.get(partitionDir), "the log is opened before the vote");
    }
}
