//! What `restore` tells the operator. The engine decides and writes.
//!
//! - `copies`: the copies of the metadata log that were given, as a table;
//! - `steps`: everything that the operator must do, before and after the restore; `step`: one of them; `situation`: what they
//!   depend on; `configure`: the step for a dynamic quorum; `join`: those for a static one;
//! - `outlook`: the kind of quorum, and what an old copy costs;
//! - `failure`: exit status and advice for each error;
//! - `report`: the complete result, as text or as JSON;
//! - `progress`: what happens while the engine writes;
//! - `owner`: gives new files to the user who runs Kafka;
//! - `shell`: commands that can be copied into a shell; `keep`: those that keep files.

mod configure;
pub(crate) mod copies;
pub(crate) mod failure;
mod join;
mod keep;
pub(crate) mod loss;
mod outlook;
pub(crate) mod owner;
pub(crate) mod progress;
pub(crate) mod report;
pub(crate) mod role;
pub(crate) mod shell;
pub(crate) mod situation;
pub(crate) mod step;
pub(crate) mod steps;
