package kraftlog;

import org.apache.kafka.raft.KafkaRaftClient;
import org.apache.kafka.raft.MetadataLogConfig;

import java.util.Objects;

/** The values of `LogConfig` that Kafka decides; `bridge/open.rs` reads the fields. A negative retention is none. */
public record LogOptions(
    int nodeId, boolean checkRecords, long segmentBytes, long segmentMs, long batchBytes, long retentionBytes, long retentionMs
) {
    public static final int NO_NODE_ID = -1;

    public static LogOptions of(int nodeId, boolean checkRecords, MetadataLogConfig config) {
        int segmentBytes = Objects.requireNonNullElse(config.internalSegmentBytes(), config.logSegmentBytes());

        return new LogOptions(nodeId, checkRecords, segmentBytes, config.logSegmentMillis(), config.internalMaxBatchSizeInBytes(),
            config.retentionMaxBytes(), config.retentionMillis());
    }

    /** As Kafka's log in memory: any records, one segment, and no retention. */
    public static LogOptions withoutLimits(int nodeId) {
        return new LogOptions(nodeId, false, Integer.MAX_VALUE, Long.MAX_VALUE, KafkaRaftClient.MAX_BATCH_SIZE_BYTES, -1, -1);
    }
}
