//! `shell` in a pseudo-terminal.

use super::shell::lived;
use nix::pty::{Winsize, openpty};
use rustix::io::{FdFlags, fcntl_setfd};
use rustix::process::{Pid, Signal, kill_process};
use std::fs::File;
use std::io::{BufReader, Read, Write};
use std::sync::mpsc::{Receiver, sync_channel};
use std::time::Duration;

struct Terminal {
    keys: File,
    screen: Receiver<u8>,
}

impl Terminal {
    /// Types the keys, and returns the output up to the expected text.
    fn press(&mut self, keys: &str, expected: &str) -> String {
        self.keys.write_all(keys.as_bytes()).unwrap();
        let mut seen = Vec::new();
        while !seen.ends_with(expected.as_bytes()) {
            let byte = self.screen.recv_timeout(Duration::from_secs(60));
            seen.push(
                byte.unwrap_or_else(|_| panic!("no {expected:?} in {:?}", String::from_utf8_lossy(&seen))),
            );
        }
        String::from_utf8_lossy(&seen).into_owned()
    }

    /// Also waits for the next prompt.
    fn enter(&mut self, keys: &str, expected: &str) {
        self.press(keys, expected);
        self.press("", ">> ");
    }
}

#[test]
fn a_terminal_has_a_progress_bar_completion_ctrl_c_and_ctrl_d() {
    let place = lived();
    let pty = openpty(&Winsize { ws_row: 50, ws_col: 120, ws_xpixel: 0, ws_ypixel: 0 }, None).unwrap();
    fcntl_setfd(&pty.master, FdFlags::CLOEXEC).unwrap();
    let [input, output, errors] = [(); 3].map(|()| pty.slave.try_clone().unwrap());
    let mut shell = place
        .command(&["shell", "rare"])
        .env("TERM", "xterm")
        .stdin(input)
        .stdout(output)
        .stderr(errors)
        .spawn()
        .unwrap();
    let (sender, screen) = sync_channel(4096);
    let reader = BufReader::new(File::from(pty.master.try_clone().unwrap()));
    std::thread::spawn(move || reader.bytes().map_while(Result::ok).try_for_each(|byte| sender.send(byte)));
    let mut terminal = Terminal { keys: pty.master.into(), screen };

    assert!(terminal.press("", ">> ").contains("/1.82 KiB"), "the progress bar has the size of the file");
    terminal.enter("ca\t/i\tt\tbyN\t\t2\r", "leaderEpoch=4");
    terminal.enter("cat /image/cli\tuser(k\t\t\r", "1.0E-5");
    terminal.enter("ls\r", "image  local\r\n");
    terminal.enter("cd image/configs/GROUP:a\t\r", "\n");
    terminal.enter("exit\x03", "\n");
    terminal.keys.write_all(b"\xfc").unwrap();
    terminal.enter("", "not UTF-8");
    terminal.enter("pwd\r", "/image/configs/GROUP:a b\r\n");

    // Lines that arrive together all run.
    terminal.enter("cd /\rcd local\rpwd\r", "/local\r\n");

    // This output is larger than all buffers. The shell has no controlling terminal, so the test sends the signal of Ctrl-C.
    terminal.press(&format!("tree{}\r", " /".repeat(200)), "StandardAcl");
    kill_process(Pid::from_child(&shell), Signal::INT).unwrap();
    terminal.enter("", "interrupted");
    terminal.enter("ls /\r", "image  local\r\n");
    terminal.press("\x04", "\n");
    assert_eq!(shell.wait().unwrap().code(), Some(0));
}
