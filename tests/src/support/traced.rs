//! A runtime that records the disk operations of the bulk lane and can make one of them fail.

use super::wrapped::{Layer, Step, with_layer, wrap_lanes};
use bytes::{Bytes, BytesMut};
use kraftlog_io::error::Result;
use kraftlog_io::{Disk, File, IoError, Op, OpenHow, Rt};
use std::path::Path;
use std::sync::{Arc, Mutex};

/// The steps in their order, and the step that fails.
#[derive(Default)]
pub struct Trace {
    steps: Mutex<Vec<String>>,
    fails: Mutex<Option<(&'static str, i32)>>,
}

impl Trace {
    /// The steps until now. Equal steps in a row count once.
    pub fn steps(&self) -> Vec<String> {
        let mut steps = self.steps.lock().unwrap().clone();
        steps.dedup();
        steps
    }

    /// From now on, each step that begins with `step` fails with this error number of the operating system.
    pub fn fail(&self, step: &'static str, errno: i32) {
        *self.fails.lock().unwrap() = Some((step, errno));
    }

    /// No step fails any more.
    pub fn repair(&self) {
        *self.fails.lock().unwrap() = None;
    }

    fn step(&self, op: Op, path: &Path, step: String) -> Result<()> {
        self.steps.lock().unwrap().push(step.clone());
        match *self.fails.lock().unwrap() {
            Some((fails, errno)) if step.starts_with(fails) => {
                Err(IoError::new(op, path, std::io::Error::from_raw_os_error(errno)))
            }
            _ => Ok(()),
        }
    }
}

pub fn traced_rt(inner: Arc<dyn Rt>, trace: Arc<Trace>) -> Arc<dyn Rt> {
    wrap_lanes(inner, move |name, lane| {
        Ok(if name == "kraftlog-bulk" { with_layer(lane, Arc::clone(&trace)) } else { lane })
    })
}

/// `part` for a snapshot file that is being written, or else the file name.
fn short(path: &Path) -> String {
    let name = path.file_name().unwrap().to_str().unwrap();
    if name.ends_with(".part") { "part".to_string() } else { name.to_string() }
}

impl Layer for Trace {
    async fn open(&self, disk: &dyn Disk, path: &Path, how: OpenHow) -> Result<Arc<dyn File>> {
        if let OpenHow::CreateNew { mode } = how {
            self.step(Op::Create, path, format!("create {} {mode:o}", short(path)))?;
        }
        disk.open(path, how).await
    }

    async fn read_at(&self, file: &dyn File, position: u64, len: usize, buf: BytesMut) -> Result<BytesMut> {
        self.step(Op::Read, file.path(), format!("read {}", short(file.path())))?;
        file.read_at(position, len, buf).await
    }

    async fn take(&self, disk: &dyn Disk, step: Step) -> Result<()> {
        let (op, path) = step.subject();
        let name = short(path);
        let text = match &step {
            Step::Write(_, _, bufs) => {
                let bytes: usize = bufs.iter().map(Bytes::len).sum();
                assert!(bytes <= 256 * 1024, "{bytes} bytes at once");
                format!("write {name}")
            }
            Step::WriteOut(..) => format!("write out {name}"),
            Step::SyncData(_) => format!("fdatasync {name}"),
            Step::SyncAll(_) => format!("fsync {name}"),
            Step::SetMode(_, mode) => format!("mode {mode:o} {name}"),
            Step::Rename(_, to) => format!("rename {name} to {}", short(to)),
            Step::Remove(_) | Step::RemoveDir(_) => format!("remove {name}"),
            Step::SyncDir(_) => "sync the directory".to_string(),
            Step::Allocate(..) | Step::SetLen(..) | Step::CreateDir(_) => return step.take(disk).await,
        };
        self.step(op, path, text)?;
        step.take(disk).await
    }
}
