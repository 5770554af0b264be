//! What `restore` tells the operator. The engine decides and writes.
//!
//! - `args`: the options; `sources`: reads what `--from` names;
//! - `copies`: the copies of the metadata log that were given, as a table;
//! - `steps`: everything that the operator must do, before and after the restore; `step`: one of them; `situation`: what they
//!   depend on; `configure`: the step for a dynamic quorum; `join`: those for a static one; `fit_steps`: those with surveys;
//! - `outlook`: the kind of quorum, and what an old copy costs; `first_screen`: what comes back; `names`: counts and lists;
//! - `failure`: exit status and advice for each error; `doubts`: the refusals of the fit;
//! - `broker`: `--join` on a broker; `ends`: `--compare-ends`;
//! - `report`: the complete result, as text or as JSON;
//! - `progress`: what happens while the engine writes;
//! - `owner`: gives new files to the user who runs Kafka; `new_dir`: warns of a log directory that does not exist;
//! - `shell`: commands that can be copied into a shell; `keep`: those that keep files.

pub(crate) mod args;
pub(crate) mod broker;
mod configure;
pub(crate) mod copies;
mod doubts;
pub(crate) mod ends;
pub(crate) mod failure;
mod first_screen;
mod fit_steps;
mod join;
mod keep;
pub(crate) mod loss;
pub(crate) mod names;
pub(crate) mod new_dir;
mod outlook;
pub(crate) mod owner;
pub(crate) mod progress;
pub(crate) mod report;
pub(crate) mod role;
pub(crate) mod shell;
pub(crate) mod situation;
pub(crate) mod sources;
pub(crate) mod step;
pub(crate) mod steps;
