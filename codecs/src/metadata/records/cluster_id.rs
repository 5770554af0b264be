//! ClusterIdRecord, api key 1262.

use crate::metadata::schema::schema;

schema! {
    /// The id of the cluster (KIP-1262). A log has it exactly if its metadata.version is at least
    /// [`MetadataVersion::WITH_CLUSTER_ID`](crate::features::MetadataVersion::WITH_CLUSTER_ID).
    ///
    /// No release of Kafka has this record, so it has no number yet. 1262 is far above the numbers that the
    /// next releases will use: they refuse the record and never take it for another one. When Kafka has
    /// the record, replace the number in the next line.
    ClusterIdRecord<'a> = 1262, CLUSTER_ID_RECORD, versions 0..=0 {
        /// The id, as in `meta.properties`. Not every id is a UUID.
        cluster_id: &'a str,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::error::DecodeError;
    use crate::metadata::{ClearElrRecord, MetadataRecord};

    fn encoded<'a>(record: impl Into<MetadataRecord<'a>>) -> Vec<u8> {
        let mut out = Vec::new();
        record.into().encode(0, &mut out).unwrap();
        out
    }

    /// ClearElrRecord has one text, too, and its bytes are compared with those of Kafka.
    #[test]
    fn the_body_is_that_of_a_kafka_record_with_one_text() {
        let text = "Jk01gj4RQRegVl2GLqYuTg";
        let record = encoded(ClusterIdRecord { cluster_id: text, ..ClusterIdRecord::default() });
        let like = encoded(ClearElrRecord { topic_name: text, ..ClearElrRecord::default() });
        assert_eq!(record[..4], [1, 0xee, 0x09, 0], "frame version, 1262 as a varint, version");
        assert_eq!(record[4..], like[3..]);
        let mut json = Vec::new();
        let framed = MetadataRecord::decode(&record).unwrap();
        framed.record.write_json(0, &mut json);
        assert_eq!(String::from_utf8(json).unwrap(), format!("{{\"clusterId\":\"{text}\"}}"));
        assert_eq!(framed.record.type_name(), Some("CLUSTER_ID_RECORD"));
    }

    #[test]
    fn damaged_records_are_refused() {
        for (what, body, error) in [
            ("no text", &[][..], DecodeError::BadVarint),
            ("a null text", &[0, 0], DecodeError::UnexpectedNull),
            ("a text that is longer than the record", &[0xff, 0x7f, b'a'], DecodeError::Truncated),
            ("a text that is not UTF-8", &[2, 0xff, 0], DecodeError::BadUtf8),
            ("no tagged fields", &[2, b'a'], DecodeError::BadVarint),
            ("extra bytes", &[2, b'a', 0, 0], DecodeError::TrailingBytes),
        ] {
            let value = [&[1, 0xee, 0x09, 0], body].concat();
            assert_eq!(MetadataRecord::decode(&value), Err(error), "{what}");
        }
    }
}
