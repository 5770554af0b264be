//! The steps that must be done before clients use a cluster that was restored with surveys.

use super::situation::Situation;
use super::step::{Step, step};
use crate::base::quoting::option;
use crate::commands::restore::effects::{open_topics, undeleted};
use crate::views::lists::counted;
use kraftlog_tools::restore::FitSummary;

impl Situation<'_> {
    pub(crate) fn close_topics(&self, fit: &FitSummary) -> Option<Step> {
        let open = fit.open_topics.as_ref()?;
        let has_running_broker =
            self.tools_need_broker() || fit.brokers.iter().any(|broker| broker.is_controller);

        Some(step(
            "Create the ACLs again, before any client can connect.".to_owned(),
            &[
                &open_topics(open),
                "The first ACL of a topic closes it for all others. Repeat the command for each ACL. Groups and the cluster are open in the same way; give the nodes their ACLs first, unless they are in super.users.",
                if has_running_broker {
                    "This needs a running broker, so block its listeners for clients until you are done."
                } else {
                    "Start no broker until you are done."
                },
            ],
            vec![
                "PRINCIPAL=User:ITS_NAME TOPIC=ITS_NAME".to_owned(),
                format!(
                    r#"kafka-acls.sh {} --add --allow-principal "${{PRINCIPAL:?}}" --operation Read --topic "${{TOPIC:?}}""#,
                    self.quorum_option()
                ),
            ],
        ))
    }

    pub(crate) fn reset_offsets(&self, fit: &FitSummary) -> Option<Step> {
        let topics = undeleted(&fit.topics);
        let options: Vec<String> = topics.iter().map(|topic| option("topic", topic)).collect();

        (!topics.is_empty()).then(|| {
            step(
                format!("Set the offsets of the groups that read {}, before their consumers start.", counted(&topics, "topic")),
                &[
                    "Run the command for each such group, with only its topics. It then reads all records, and some for the second time.",
                    "Afterwards, start the consumers and the producers.",
                ],
                vec![
                    "GROUP=ITS_NAME".to_owned(),
                    format!(
                        r#"kafka-consumer-groups.sh {} --group "${{GROUP:?}}" {} --reset-offsets --to-earliest --execute"#,
                        self.broker_option(),
                        options.join(" ")
                    ),
                ],
            )
        })
    }
}
