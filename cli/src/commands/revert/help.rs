//! The end of `revert --help`: what a script must know.

use crate::options::point;

const STATUS: &str = "\
A change that lacks its option, or that would do harm alone, is `held`, and is not sent. Each other change ends as `done`, `failed`, \
`left` (not sent), or `unknown` (sent, but the result was not seen). The configs that are sent for one topic succeed or fail together.

You can add --remove-configs, --remove-acls, or --allow-record-loss to the command that a plan prints, because the id of the plan does \
not depend on them. The command to continue sends only what the first plan has shown. It needs the folder of that run, which must be one \
of the 20 newest kraftlog.before-revert-* in the directory of --keep-in.";

const JSON: &str = "\
With --output json, each line is one object. Its `kind` is one of these:
  lost, stays  What does not return, or is left as it is: what, names, advice.
  states       The earlier state (offset, timestamp) and the present one (clusterOffset).
  acl, ...     One change, with a value of --kind: status, text, notes, reason, needs (the missing
               options), effects. Each effect has text, holds, and one of these kinds: opensAccess,
               closesAccess, keepsLess, trustsTimestamps, refusedByBroker, mayBeRefused,
               notValidated.
  plan         The end of a plan: the counts planned and held, planId, and the command apply.
  kept         The folder that was saved before the first change: path, and three commands.
               continue sends the rest of the plan. undoPlan prints the plan of the undo. undo has
               no plan id, so it takes back whatever differs at that moment.
  result       The end of a revert: the counts done, held, and notDone, which includes held.
  undo         Two commands. undoPlan prints the plan of the undo. command applies the undo as it is
               at the end of this revert, by its plan id. If the cluster could not be read then, it
               has no plan id. No undo command has --allow-record-loss.";

pub(super) fn text() -> String {
    format!("{}\n\n{STATUS}\n\n{JSON}", point::HELP)
}
