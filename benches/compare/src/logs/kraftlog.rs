//! kraftlog with its default options. An append returns when its batch is durable.

use super::Log;
use kraftlog::Offset;
use kraftlog_benches::subject::Subject;
use kraftlog_io::BackendChoice;
use std::path::Path;

struct Kraftlog(Subject);

pub(super) fn open(dir: &Path) -> Box<dyn Log> {
    let path = dir.join("kraftlog");
    Box::new(Kraftlog(if path.exists() {
        Subject::open(&path, BackendChoice::Auto)
    } else {
        Subject::create(dir, "kraftlog", BackendChoice::Auto)
    }))
}

impl Log for Kraftlog {
    fn append(&self, _client: usize, batch: &[u8], copies: usize) {
        // The last append: all earlier ones are durable when it is.
        (1..copies).for_each(|_| drop(self.0.append(batch.to_vec())));
        self.0.append_durably(batch.to_vec());
    }

    fn read(&self) -> u64 {
        self.0.read_all()
    }

    fn read_one(&self, random: u64) -> u64 {
        self.0.read_one(Offset((random % self.0.end_offset().0.cast_unsigned()).cast_signed()))
    }

    fn close(self: Box<Self>) {
        self.0.close();
    }
}
