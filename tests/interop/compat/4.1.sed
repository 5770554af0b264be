# Imports, classes, and calls of 4.4 as Kafka 4.1 names them; the other calls are those of Compat-4.4.java.
s/common\.utils\.internals\.\(BufferSupplier\|LogContext\)/common.utils.\1/
s/common\.record\.internal\./common.record./
s/org\.apache\.kafka\.raft\.internals\.KafkaRaftLog/kafka.raft.KafkaMetadataLog/
s/KafkaRaftLog\.createLog/KafkaMetadataLog.apply/
s/\bKafkaRaftLog\b/KafkaMetadataLog/g
s/\bRaftLog\b/ReplicatedLog/g
s/log\.read(offset, isolation, max)/log.read(offset, isolation)/
s/setMaxBatchSizeBytes/setMaxBatchSize/
