//! The order of the checks of one node.

use super::finding::{Effect, Finding, NotChecked, Server};
use super::{access, bootstrap, identity, judgement, log, quorum, replicas, run_settings, settings, topics};
use crate::offline::{Directory, Progress, Target, VerifyOptions};
use kraftlog_core::internal::{StartFindings, StartPlan};
use kraftlog_core::node::{NodeConfig, OfflineDir, ProcessRole};
use kraftlog_io::{Disk, IoError, Rt};

/// What a start would find and do.
#[derive(Debug)]
#[non_exhaustive]
pub struct StartCheck {
    /// The log directories.
    pub found: StartFindings,
    /// What a kraftlog node would write. `None` if it would refuse the identity of the directories.
    pub plan: Option<StartPlan>,
    /// The data directories that the node would not use.
    pub offline: Vec<OfflineDir>,
    /// True if the node is in its newest voter set. False if the log was not read, or if that set is lost.
    pub is_voter: bool,
    /// What affects the start.
    pub findings: Vec<Finding>,
    /// What else can affect it.
    pub not_checked: Vec<NotChecked>,
}

impl StartCheck {
    /// Reads the settings, the small files, the newest snapshot, and the metadata log of a node.
    ///
    /// `cluster_id` is the expected id. `progress` gets the numbers of bytes that were read. Locks, owners, and permissions
    /// are those of this machine, whatever `disk` is.
    ///
    /// # Errors
    /// See [`StartFindings::read`]. All other errors are findings.
    ///
    /// # Cancel safety
    /// Dropping the future has no effect, because nothing is written.
    pub async fn read(
        disk: &dyn Disk,
        rt: &dyn Rt,
        config: &NodeConfig,
        cluster_id: Option<&str>,
        progress: &(dyn Fn(u64) + Sync),
    ) -> Result<StartCheck, IoError> {
        let found = StartFindings::read(disk, config).await?;
        let locks = access::locks(found.ensemble());
        let planned = found.plan(cluster_id, &mut || rt.random());
        let (findings, not_checked) = (Vec::new(), vec![NotChecked::Network]);
        let mut check =
            StartCheck { found, plan: None, offline: Vec::new(), is_voter: false, findings, not_checked };
        match planned {
            Ok(plan) => {
                check.offline = plan.offline().to_vec();
                // A running node changes its files while they are read.
                if locks.is_empty() {
                    check.read_files(disk, config, &plan, progress).await;
                } else {
                    check.not_checked.push(NotChecked::Logs);
                }
                check.findings.extend(identity::of_plan(config, &plan, &check.offline));
                check.findings.extend(identity::doubled_keys(disk, check.found.ensemble()).await);
                check.plan = Some(plan);
            }
            Err(error) => {
                check.findings.push(identity::refusal(error));
                check.not_checked.push(NotChecked::Logs);
            }
        }
        check.findings.extend(identity::odd_cluster_id(check.found.ensemble()));
        check.findings.extend(locks);
        check.not_checked.extend(settings::check(config, &mut check.findings));
        run_settings::check(config, &mut check.findings);
        check.not_checked.extend(kraftlog_io::access::is_root().then_some(NotChecked::Permissions));
        Ok(check)
    }

    /// Returns the worst effect of all findings.
    pub fn verdict(&self, server: Server) -> Effect {
        self.findings.iter().map(|finding| finding.effect(server)).max().unwrap_or(Effect::None)
    }

    async fn read_files(
        &mut self,
        disk: &dyn Disk,
        config: &NodeConfig,
        plan: &StartPlan,
        progress: &(dyn Fn(u64) + Sync),
    ) {
        let findings = &mut self.findings;
        access::check_log_dirs(disk, config, plan, &mut self.offline, findings).await;
        let on_bytes = |done| {
            if let Progress::Bytes(bytes) = done {
                progress(bytes);
            }
        };
        let directory =
            Directory::read(disk, &Target::metadata_dir(config.clone()), VerifyOptions::default(), &on_bytes)
                .await;
        let report = directory.as_ref().ok().map(|directory| &directory.report);

        let log = match log::check(disk, config, plan.cluster_id(), directory.as_ref(), findings).await {
            Ok(log) => {
                bootstrap::check(disk, config, &log.content, report, findings).await;
                self.is_voter = quorum::check(config, self.found.ensemble(), &log, findings);
                self.not_checked.extend(log.content.image().incomplete().map(|_| NotChecked::OtherRecords));
                Some(log)
            }
            Err(finding) => {
                findings.push(*finding);
                self.is_voter =
                    config.has_role(ProcessRole::Controller) && report.is_some_and(quorum::has_vote);
                self.not_checked.push(NotChecked::Logs);
                None
            }
        };

        if config.has_role(ProcessRole::Broker) {
            topics::check(disk, config, &self.offline, findings).await;
            self.not_checked.push(NotChecked::TopicData);
        }
        if let (Some(log), Some(report)) = (&log, report) {
            match replicas::check(disk, config, self.found.ensemble(), &self.offline, log, report).await {
                Ok(mismatches) => findings.extend(mismatches),
                Err(error) => findings.push(*judgement::unreadable(error)),
            }
        }
        if let Some(report) = report {
            judgement::add_doubts(report, findings);
        }
    }
}
