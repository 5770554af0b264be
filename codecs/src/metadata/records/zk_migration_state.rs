//! ZkMigrationStateRecord, api key 21.

use crate::metadata::schema::schema;

schema! {
    /// The state of a migration from ZooKeeper. Deprecated: Kafka 4.x reads it but does not use it. Kafka's
    /// schema file is ZkMigrationRecord.json.
    ZkMigrationStateRecord<'a> = 21, ZK_MIGRATION_STATE_RECORD, versions 0..=0 {
        /// 0 none, 1 migration, 2 pre-migration, 3 post-migration, 4 ZooKeeper mode. Before Kafka 3.4, 1
        /// and 2 had the opposite meaning.
        zk_migration_state: i8,
    }
}
