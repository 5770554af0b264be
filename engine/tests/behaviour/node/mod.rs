//! The start of a node: the identity of its directories, and its cluster id.

mod bare_identity;
mod cluster_id;
mod cluster_id_record;
mod first_start;
mod new_cluster;
mod rules;
mod start;
