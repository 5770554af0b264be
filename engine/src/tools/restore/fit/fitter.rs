//! A fit while it is made. `topic`, `partition`, and `directories` add to it.

use super::brokers::Surveyed;
use super::disks::Found;
use super::doubt::Doubt;
use super::input::FitInput;
use super::placement::Spare;
use super::records::Records;
use super::report::FitReport;
use super::tasks::BrokerTask;
use crate::offline::SurveyedDir;
use std::collections::BTreeMap;

pub(super) struct Fitter<'a> {
    pub(super) input: &'a FitInput<'a>,
    pub(super) surveyed: &'a Surveyed<'a>,
    pub(super) spare: Spare<'a>,
    pub(super) records: Records,
    pub(super) tasks: BTreeMap<i32, Vec<BrokerTask>>,
    pub(super) report: FitReport,
    pub(super) doubts: Vec<Doubt>,
    /// The number of partitions so far that neither the copy nor a disk has.
    pub(super) gaps: i64,
}

impl Fitter<'_> {
    /// The log directory in which a replica is.
    pub(super) fn directory(&self, found: &Found<'_>) -> &SurveyedDir {
        &self.surveyed[&found.broker].directories[found.directory as usize]
    }
}
