//! Waits for a full pipe, also if the process at its other end has made it non-blocking. That flag is shared, so it must stay.

use rustix::event::{PollFd, PollFlags, poll};
use rustix::io::retry_on_intr;
use std::io::{self, Write};
use std::os::fd::AsFd;

pub(crate) struct Blocking<W>(pub(crate) W);

impl<W: AsFd> Blocking<W> {
    fn repeat<T>(&mut self, call: impl Fn(&mut W) -> io::Result<T>) -> io::Result<T> {
        loop {
            match call(&mut self.0) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    retry_on_intr(|| poll(&mut [PollFd::new(&self.0, PollFlags::OUT)], None))?;
                }
                result => return result,
            }
        }
    }
}

impl<W: Write + AsFd> Write for Blocking<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.repeat(|out| out.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        self.repeat(W::flush)
    }
}
