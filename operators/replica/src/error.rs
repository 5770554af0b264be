//! What can go wrong. The same error may be a reason to try again, or to stop: `protocol/retry.rs` decides.

use crate::wire::Address;
use kraftlog_core::codecs::quoted::Quoted;
use kraftlog_core::{Epoch, ErrorKind, Leader, NodeId, Offset};
use std::error::Error;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

pub(crate) type Cause = Arc<dyn Error + Send + Sync>;

/// Why an observer stopped, or why it tries again.
#[derive(Debug, Clone, thiserror::Error)]
#[non_exhaustive]
pub enum ObserveError {
    /// A controller did not give what was asked for.
    #[error("cannot fetch from {address}")]
    Controller {
        /// The controller.
        address: Address,
        /// What happened.
        #[source]
        fault: ControllerFault,
    },
    /// The quorum has another cluster id. The copy is unchanged.
    #[error(
        "the controller at {address} does not belong to cluster {}; the copy is unchanged. Check the address, or use a new directory for the other cluster",
        Quoted(cluster_id)
    )]
    OtherCluster {
        /// The controller.
        address: Address,
        /// The id of the copy.
        cluster_id: String,
    },
    /// The log of the quorum does not continue the copy. The copy is unchanged.
    #[error(
        "the log of {leader}, does not continue this copy: {evidence}. The quorum was probably formatted again, or restored from an older copy. The copy is unchanged. Keep it, because it may have the only record of these changes, and use a new directory to follow this quorum"
    )]
    OtherHistory {
        /// The leader of the quorum.
        leader: Leader,
        /// How the two differ.
        evidence: Evidence,
    },
    /// Another member of the cluster has the node id.
    #[error(
        "another member of the cluster uses node id {0}; start in a new directory, and let the observer choose its id"
    )]
    NodeIdInUse(NodeId),
    /// The directory is that of a broker or a controller. It is unchanged.
    #[error("{} belongs to a broker or a controller; give the observer an empty directory of its own", .0.display())]
    NotACopy(PathBuf),
    /// The directory could not be opened, read, or written.
    #[error("cannot use the directory of the copy")]
    Storage {
        /// What the caller can do.
        kind: ErrorKind,
        /// The error of the engine.
        #[source]
        cause: Arc<dyn Error + Send + Sync>,
    },
    /// `meta.properties` is written as UTF-8 and read as ISO 8859-1, so the next start would find another id.
    #[error(
        "the cluster has the id {}, whose non-ASCII characters a copy cannot store; back up the metadata directory of a controller instead",
        Quoted(.0)
    )]
    ClusterIdNotAscii(String),
}

/// Why the log of a quorum is not taken as the continuation of a copy.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Evidence {
    /// The copy must keep the record at this offset.
    #[error("it lacks the record that the copy has at offset {0}")]
    Lacks(Offset),
    /// The copy knows this epoch, which is newer, or had another leader.
    #[error("the copy has followed another leader in epoch {0}")]
    Epoch(Epoch),
    /// The logs have no records in common, and the quorum was restored or has only new voters.
    #[error("they have no records in common, and the quorum was restored or has only new voters")]
    NothingInCommon,
    /// The logs have no records in common, and the snapshot of the leader has no topic id of the copy.
    #[error("its snapshot has none of the topics of the copy")]
    OtherTopics,
}

/// What went wrong with one controller. No variant contains a secret.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ControllerFault {
    /// The connection could not be opened, or it broke.
    #[error(transparent)]
    Io(Arc<std::io::Error>),
    /// The controller was silent for this time.
    #[error("no answer in {} ms", .0.as_millis())]
    Timeout(Duration),
    /// The controller closed a new connection before its first answer.
    #[error(
        "it closed the connection; if it does so each time, compare security.protocol and the client certificate with its listener"
    )]
    Closed,
    /// It is not the leader.
    #[error("it does not lead the quorum; looking for the leader")]
    NotLeader,
    /// It answered with one of Kafka's error codes.
    #[error("it answered {request} with error code {code}")]
    Code {
        /// The name of the request.
        request: &'static str,
        /// The code.
        code: i16,
    },
    /// Its answer could not be decoded, or does not fit the log.
    #[error("its answer is not valid")]
    Invalid(#[source] Arc<dyn Error + Send + Sync>),
    /// Its snapshot has arrived completely, and the log has refused it.
    #[error("its snapshot is not valid; check the metadata directory of that controller")]
    Snapshot(#[source] Arc<dyn Error + Send + Sync>),
    /// Its answer is larger than the limit.
    #[error(
        "its answer has {bytes} bytes, and the limit is {bytes_max}; check that this is the port of a Kafka controller"
    )]
    TooLarge {
        /// The announced length.
        bytes: usize,
        /// The limit.
        bytes_max: usize,
    },
    /// The address is that of a broker.
    #[error(
        "this is the port of a broker; use that of a controller, from controller.quorum.bootstrap.servers or controller.quorum.voters"
    )]
    Broker,
    /// It supports none of our versions of this request.
    #[error(
        "it supports no version of {0} that this build can send; the controllers need Kafka 3.9 or newer"
    )]
    Version(&'static str),
    /// It cannot answer DescribeCluster.
    #[error(
        "it does not tell its cluster id, which needs metadata.version 3.7; give the observer the cluster id"
    )]
    NoClusterId,
    /// The listener uses TLS, and the observer does not.
    #[error("its listener uses TLS; set security.protocol to SSL or SASL_SSL")]
    NeedsTls,
    /// The observer uses SASL, and the listener does not.
    #[error("its listener does not use SASL; set security.protocol to PLAINTEXT or SSL")]
    NoSasl,
    /// Its certificate is not trusted.
    #[error("its certificate is not trusted")]
    Untrusted(#[source] Arc<dyn Error + Send + Sync>),
    /// Its certificate is for another host.
    #[error("its certificate is not for this host name; use one of its subject alternative names")]
    HostName,
    /// It ended the TLS session with an alert.
    #[error(
        "it refused the TLS handshake; check that ssl.keystore.location has a client certificate that it trusts"
    )]
    TlsRefused(#[source] Arc<dyn Error + Send + Sync>),
    /// It has enabled only these SASL mechanisms.
    #[error("it has not enabled this SASL mechanism, only {}; change sasl.mechanism", Quoted(&.0.join(", ")))]
    Mechanism(Vec<String>),
    /// It refused the user name or the password.
    #[error("it refused the user name or the password; check sasl.jaas.config, or the JAAS file")]
    Password,
    /// The principal lacks the ACL for this operation on the cluster.
    #[error(
        "an ACL is missing; {}allow it with: kafka-acls.sh --bootstrap-server BROKER --add --cluster --operation {} --allow-principal User:NAME",
        if *.0 == "Alter" { "give the observer the cluster id, so that it does not need this wide right, or " } else { "" },
        .0
    )]
    Acl(&'static str),
    /// A connection has ended on which the controller had answered, or soon after an answer of a leader. So the security settings are right.
    #[error("the connection has ended, as when a controller stops; looking for the leader")]
    Disconnected,
    /// It ended the TLS handshake before it asked for a client certificate.
    #[error(
        "it refused the TLS handshake, because no version, cipher suite, or signature fits both sides; compare ssl.enabled.protocols and ssl.cipher.suites with its listener"
    )]
    TlsMismatch,
    /// It refused the token of OAUTHBEARER.
    #[error(
        "it refused the token; check that the file of sasl.oauthbearer.token.endpoint.url has a current one"
    )]
    Token,
    /// It has started, and has not loaded the metadata yet.
    #[error("it has not loaded the metadata yet; trying again")]
    Loading,
    /// It has sent a control record of a newer Kafka. The copy has all batches before it.
    #[error(
        "the quorum uses a feature that this build does not know, so the copy ends here; upgrade kraftlog"
    )]
    Newer(#[source] Arc<dyn Error + Send + Sync>),
}

impl ObserveError {
    /// What the caller can do.
    pub fn kind(&self) -> ErrorKind {
        match self {
            ObserveError::Controller { fault, .. } if !fault.needs_operator() => ErrorKind::Retry,
            ObserveError::Controller { .. } => ErrorKind::Invalid,
            ObserveError::Storage { kind, .. } => *kind,
            ObserveError::OtherCluster { .. }
            | ObserveError::OtherHistory { .. }
            | ObserveError::NodeIdInUse(_)
            | ObserveError::ClusterIdNotAscii(_)
            | ObserveError::NotACopy(_) => ErrorKind::Refused,
        }
    }

    pub(crate) fn storage(kind: ErrorKind, cause: impl Error + Send + Sync + 'static) -> ObserveError {
        ObserveError::Storage { kind, cause: Arc::new(cause) }
    }
}

impl ControllerFault {
    pub(crate) fn invalid(cause: impl Into<Box<dyn Error + Send + Sync>>) -> ControllerFault {
        ControllerFault::Invalid(Cause::from(cause.into()))
    }

    /// True if it stays until somebody changes a setting.
    pub(crate) fn needs_operator(&self) -> bool {
        use ControllerFault::{
            Closed, Code, Disconnected, Invalid, Io, Loading, NotLeader, Snapshot, Timeout, TooLarge,
        };
        !matches!(
            self,
            Io(_)
                | Timeout(_)
                | Closed
                | Disconnected
                | NotLeader
                | Loading
                | Code { .. }
                | Invalid(_)
                | Snapshot(_)
                | TooLarge { .. }
        )
    }
}
