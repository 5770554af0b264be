//! The use of the spare file of a store, by a snapshot on a full disk.

use crate::lane::shared::ops::LogOp;
use crate::log::handle::MetadataLog;
use crate::sync::oneshot::oneshot;

/// Its drop gives the space back to the log, also if the future of a call is dropped.
pub(crate) struct Loan(MetadataLog);

impl Loan {
    /// The step that follows gets the error if there is still no space, or if the log is closed or fenced.
    pub(crate) async fn begin(log: &MetadataLog) -> Loan {
        let (loan, (answer, lent)) = (Loan(log.clone()), oneshot());
        if log.shared().log_queue.push(LogOp::LendSpare { answer }).is_ok() {
            let _ = log.shared().answer(lent).await;
        }
        loan
    }
}

impl Drop for Loan {
    fn drop(&mut self) {
        // If the log is closed, the first append after the next open takes the space.
        let _ = self.0.shared().log_queue.push(LogOp::EndLoan);
    }
}
