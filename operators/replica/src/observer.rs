//! An observer on this machine and its network.

use crate::config::ObserverConfig;
use crate::directory::Directory;
use crate::driver::Driver;
use crate::error::ObserveError;
use crate::net::Tcp;
use crate::status::{Ended, Notice};

/// A KRaft node that copies the metadata log of a quorum, and never votes.
#[derive(Debug)]
pub struct Observer {
    config: ObserverConfig,
}

impl Observer {
    /// Nothing happens before [`run`](Observer::run).
    ///
    /// # Panics
    /// If the configuration has no address of a controller.
    pub fn new(config: ObserverConfig) -> Observer {
        assert!(!config.connection.controllers.is_empty(), "an observer needs the address of a controller");
        Observer { config }
    }

    /// Follows the quorum until `stop` completes, and calls `notify` with what happens. It waits for a quorum that cannot be reached, and
    /// for space on a full disk. On return, everything that was fetched is durable, and the log is closed.
    ///
    /// `notify` must not wait for another program, such as the reader of a pipe: nothing is fetched during the call, and `stop` is not seen.
    /// Images are cheap to clone for another thread.
    /// Each committed change is reported before the return, but a crash can fall between the two. A program that must not miss one
    /// stores where it is, and compares that with [`Notice::ChangesBegin`].
    ///
    /// # Errors
    /// [`ObserveError`], if another attempt would not help.
    ///
    /// # Panics
    /// Outside of a tokio runtime with I/O and time.
    ///
    /// # Cancel safety
    /// Dropping the future loses nothing, but the log is closed in the background.
    pub async fn run(
        self,
        stop: impl Future<Output = ()>,
        notify: impl FnMut(Notice<'_>),
    ) -> Result<Ended, ObserveError> {
        let directory = Directory::create(&self.config.dir).await?;
        let network = Tcp::new(&self.config.connection);
        Driver::new(self.config, directory, network, notify).run(stop).await
    }
}
